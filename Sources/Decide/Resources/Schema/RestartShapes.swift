extension RestartStatus: Fielded {
    package static var blank: RestartStatus { RestartStatus(order: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("order", &self.order, .text, "The request, from the cluster's annotation.", .required)
        list.field(
            "waiting", &self.waiting, .map(of: .integer),
            "The members that are still to be restarted, each with the ID of its old process.")
        list.field("refusal", &self.refusal, .text, "Why the request was refused.")
    }
}
