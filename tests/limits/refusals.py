"""Whoever is refused asks the operator, who has the log: each refusal leaves a line there that names its reason.
usage: refusals.py BINARY DIR. Prints what failed and "refusals: N passed, N failed"."""
import socket, struct, sys, time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness import frames
from tests.harness.broker import Broker
from tests.harness.frames import create_topic, produce, random_batch, string
from tests.harness.nodes import wait_for
from tests.harness.results import Results

binary, work = sys.argv[1], Path(sys.argv[2])
results = Results("refusals")


class Watched(Broker):
    seen = 0  # lines of the log that have been looked at

    def says(self, words: list[str]) -> bool:
        """A line with all of the words comes soon; the next look begins behind it."""
        for _ in range(1000):
            lines = self.log().splitlines(keepends=True)
            for i in range(self.seen, len(lines)):
                if lines[i].endswith("\n") and all(word in lines[i] for word in words):
                    self.seen = i + 1
                    return True
            time.sleep(0.02)
        return False


def expect(broker: Watched, name: str, cause: Callable[[socket.socket], object], *words: str) -> None:
    with broker.connect(10) as s:
        try:
            cause(s)
        except (ConnectionError, IndexError):
            pass # a closed connection is an answer, too
        results.check(name, broker.says(list(words)), f"{words}\n{broker.log()[-800:]}")


def send(data: bytes) -> Callable[[socket.socket], object]:
    def cause(s: socket.socket) -> object:
        s.sendall(data)
        return s.recv(1)
    return cause


def call(key: int, version: int, body: bytes) -> Callable[[socket.socket], object]:
    return lambda s: frames.call(s, key, version, body)


def late_transaction(s: socket.socket) -> None:
    """Begun, and left alone for longer than the 300 ms that it asked for."""
    for _ in range(600): # the coordinator may still be loading
        answer = frames.call(s, 22, 0, string("late\"one") + struct.pack(">i", 300))
        error, producer, epoch = struct.unpack_from(">hqh", answer, 8)
        if error == 0:
            break
        time.sleep(0.05)
    frames.call(s, 24, 0, string("late\"one") + struct.pack(">qhi", producer, epoch, 1) + string("t") + struct.pack(">ii", 1, 0))


def usual_refusals(broker: Watched) -> None:
    with broker.connect() as s:
        create_topic(s, "t", 1)
        create_topic(s, "u", 1)
        frames.call(s, 10, 1, string("g") + b"\0") # FindCoordinator makes the coordinators' topics
        frames.call(s, 10, 1, string("x") + b"\1")
        offset_fetch = string("g") + struct.pack(">i", -1) # its response ends with the error code
        results.check("the group coordinator loads", wait_for(lambda: frames.call(s, 9, 2, offset_fetch).endswith(b"\0\0"), 30, 0.01))
    group = string("g") + struct.pack(">i", 1) + string("nobody")
    join = string("g") + struct.pack(">ii", 1, 1) + string("") + string("consumer") + struct.pack(">i", 0)
    expect(broker, "an old client", call(0, 2, bytes(10)), "api=Produce version=2", "UNSUPPORTED_VERSION", "3 to 13")
    expect(broker, "an API of nobody", call(999, 1, b""), "API 999")
    expect(broker, "bytes that do not match", call(3, 1, b"\0\0\7\7"), "api=Metadata", "INVALID_REQUEST")
    expect(broker, "a frame that is too large", send(struct.pack(">i", 200000000)), "200000000", "socket.request.max.bytes")
    expect(broker, "a browser", send(b"GET / HTTP/1.1\r\n\r\n"), "HTTP")
    expect(broker, "TLS", send(b"\x16\x03\x01\x02\0\1\0"), "TLS")
    expect(broker, "too many copies", call(19, 0, struct.pack(">i", 1) + string("three") +
           struct.pack(">ihiii", 1, 3, 0, 0, 1000)), "INVALID_REPLICATION_FACTOR", 'what="three"', "1 broker(s)")
    expect(broker, "a batch that is too large", lambda s: produce(s, "t", [0], random_batch(5000)), "MESSAGE_TOO_LARGE",
           "setting=max.message.bytes", 'what="t" partition=0')
    expect(broker, "the same without an answer", lambda s: produce(s, "u", [0], random_batch(5000), 0), "MESSAGE_TOO_LARGE",
           'what="u"')
    expect(broker, "a topic that is not there", lambda s: produce(s, "gone", [0], random_batch(10)),
           "api=Produce", "UNKNOWN_TOPIC_OR_PARTITION", 'what="gone"')
    expect(broker, "a member of nobody", call(12, 0, group), "api=Heartbeat", "UNKNOWN_MEMBER_ID", 'member_id="nobody"')
    expect(broker, "a session that is too short", call(11, 1, join), "INVALID_SESSION_TIMEOUT",
           "group.min.session.timeout.ms", 'group_id="g"', 'client="x"')
    expect(broker, "a transaction of a day", call(22, 0, string("x") + struct.pack(">i", 86400000)),
           "INVALID_TRANSACTION_TIMEOUT", "transaction.max.timeout.ms", 'transactional_id="x"')
    expect(broker, "a transaction that is left alone", late_transaction, "aborting a transaction",
           "transactional_id=\"late'one\"", "timeout_ms=300")


def accepted(broker: Watched) -> socket.socket:
    """A connection that is served; those before it may still be counted for a moment."""
    for _ in range(100):
        s = broker.connect()
        try:
            frames.call(s, 18, 0, b"")
            broker.seen = len(broker.log().splitlines())
            return s
        except ConnectionError:
            s.close()
            time.sleep(0.05)
    sys.exit("no connection is taken: " + broker.log()[-500:])


def wrong_factors_and_limits(broker: Watched) -> None:
    metadata = struct.pack(">i", 1) + string("on-demand")
    expect(broker, "a group without a coordinator", call(10, 1, string("g") + b"\0"),
           "INVALID_REPLICATION_FACTOR", "offsets.topic.replication.factor")
    expect(broker, "a topic on demand", call(3, 1, metadata), 'topic="on-demand"', "default.replication.factor")
    expect(broker, "a share group without a coordinator", call(3, 1, struct.pack(">i", 1) + string("__share_group_state")),
           'topic="__share_group_state"', "setting=share.coordinator.state.topic.replication.factor")
    with accepted(broker), accepted(broker):
        expect(broker, "one connection too many", lambda s: s.recv(1), "a connection was refused", "max.connections.per.ip")


def main() -> None:
    usual = Watched(binary, work / "usual", "ringmain.shards=1",
                    "transaction.abort.timed.out.transaction.cleanup.interval.ms=100", "message.max.bytes=2000",
                   "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
    wrong = Watched(binary, work / "wrong", "ringmain.shards=1",
                    "offsets.topic.replication.factor=3", "default.replication.factor=3",
                    "share.coordinator.state.topic.replication.factor=3", "max.connections.per.ip=2")
    with usual, wrong:
        usual_refusals(usual)
        wrong_factors_and_limits(wrong)
        results.check("both brokers stop cleanly", usual.stop() and wrong.stop())
    sys.exit(results.finish())


main()
