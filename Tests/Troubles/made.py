"""The list of troubles that can be made. Modules beside this one add theirs with `@trouble`."""

import dataclasses
import typing


@dataclasses.dataclass
class Trouble:
    # The condition that comes, or another name where there is none.
    name: str
    # The condition's status; None where no condition comes.
    status: typing.Optional[str]
    # None where none may fire.
    alert: typing.Optional[str]
    # How it is made, for the table: "a follower's disk takes 200 ms longer for each fsync".
    how: str
    # Makes it on a stage on which nothing has been started yet, and returns once it is made.
    make: typing.Callable
    # How long the alert may take, in seconds.
    limit: int = 2400
    # The members that can have it.
    engines: typing.Tuple[str, ...] = ("native", "etcd")
    # Other alerts that may fire with it.
    also: typing.Tuple[str, ...] = ()


ALL: typing.Dict[str, Trouble] = {}


def trouble(
    name, alert, how, status="True", limit=2400, key=None, engines=("native", "etcd"), also: typing.Tuple[str, ...] = ()
):
    """Adds a trouble. `key` names it where one condition can be made in several ways."""
    def add(make):
        ALL[key or name] = Trouble(name, status, alert, how, make, limit, engines, also)
        return make
    return add
