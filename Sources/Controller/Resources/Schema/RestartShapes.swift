extension RestartStatus: Fielded {
    package static var blank: RestartStatus { RestartStatus(order: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("order", &self.order, .text, "The order, as the cluster's annotation has it.", .required)
        list.field(
            "waiting", &self.waiting, .map(of: .integer),
            "Members that are still to be restarted, each with the number of the process that is to end.")
        list.field("refusal", &self.refusal, .text, "Why nothing was done for the order.")
    }
}
