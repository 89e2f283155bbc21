"""Stops and starts of a node with many partitions, measured; fails when a goal is missed by more than SLACK (default 3,
for busy machines; 1 is the goal itself). What a busy machine does to a time only adds to it: the best of up to five tries
counts. usage: restart.py BINARY DIR [PARTITIONS] [MIB EACH] [SLACK]"""
import os, signal, sys, time
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
from tests.harness.broker import Broker
from tests.harness.frames import call, create_topic, produce, random_batch
from tests.harness.results import Results

binary, directory = sys.argv[1], sys.argv[2]
partitions, mib = int((sys.argv + ["", "", ""])[3] or 1000), float((sys.argv[4:] or ["1"])[0])
slack = float((sys.argv[5:] or ["3"])[0])
results = Results("restart")
broker = None

def check(name, value, goal, unit):
    measured = "%s: %.1f %s (goal %g)" % (name, value, unit, goal)
    if results.check(measured, value <= goal * slack):
        print(measured)

def connect():
    return broker.connect(120)

def start(folder=directory):
    """The node, and how long it took to its first answer. How long a stop takes is measured here: it is not cut off."""
    global broker
    if broker is None or str(broker.folder) != folder:
        broker = Broker(binary, folder, "ringmain.stop.timeout.ms=60000", is_measured=True)
    begin = time.monotonic()
    broker.launch()
    node = broker.process
    while True:
        try:
            s = connect()
            call(s, 18, 0, b"")
            break
        except OSError: # refused; or reset by what the kernel still keeps of a node that was killed
            if node.poll() is not None:
                sys.exit("the broker did not start, see %s" % broker.log_path)
            time.sleep(0.0005)
    return node, (time.monotonic() - begin) * 1000

def stop(node, sign):
    begin = time.monotonic()
    node.send_signal(sign)
    code = node.wait()
    took = (time.monotonic() - begin) * 1000
    if sign == signal.SIGTERM and code != 0:
        results.check("a stop is clean", False, "exit code %d %s" % (code, broker.log_tail()))
    return took

def resident(node):
    return int(next(line for line in open("/proc/%d/status" % node.pid) if line.startswith("VmRSS")).split()[1])

def create(name, count):
    for _ in range(200): # until the node has registered itself
        with connect() as s:
            answer = create_topic(s, name, count)
        if answer.endswith(b"\0\0"):
            return
        time.sleep(0.01)
    sys.exit("the topic was not created: %r" % answer)

def fill():
    batch, errors = random_batch(100000), set()
    with connect() as s:
        for _ in range(max(1, int(mib * 1048576 / len(batch)))):
            for first in range(0, partitions, 100):
                errors |= set(produce(s, "many", range(first, min(partitions, first + 100)), batch))
    results.check("every partition takes its records", errors == {0}, errors)

def best(goal, attempt):
    """The shortest of up to five; one that meets the goal is enough."""
    times = []
    while len(times) < 5 and (not times or min(times) > goal):
        times.append(attempt(len(times)))
    return min(times)

def start_anew(n):
    node, took = start("%s-empty-%d" % (directory, n))
    stop(node, signal.SIGTERM)
    return took

def restart(sign):
    """Stops the node, starts it again."""
    def attempt(_):
        global node
        stop(node, sign)
        node, took = start()
        return took
    return attempt

def stop_idle(_):
    global node
    took = stop(node, signal.SIGTERM)
    node, _ = start()
    return took

check("start on an empty directory", best(50, start_anew), 50, "ms")
node, _ = start()
before = resident(node)
create("many", partitions)
time.sleep(1)  # Memory is measured after a second of idleness.
half = resident(node)
create("more", partitions) # what the first ones have warmed up is not counted twice
time.sleep(1)
check("memory of a fresh idle partition", (resident(node) - half) / partitions, 4, "KiB")
check("clean stop after creating %d partitions" % (2 * partitions), stop(node, signal.SIGTERM), 5000, "ms")
node, took = start()
check("restart with %d empty partitions" % (2 * partitions), min(took, best(100, restart(signal.SIGTERM))), 100, "ms")
if mib > 0:
    fill()
    time.sleep(2)  # The stop is measured on a broker that has been idle.
    check("clean stop after writing", stop(node, signal.SIGTERM), 5000, "ms")
    node, took = start()
    took = min(took, best(100, restart(signal.SIGTERM)))
    check("clean restart, %.1f GiB in %d partitions" % (mib * partitions / 1024, partitions), took, 100, "ms")
    check("descriptors then", len(os.listdir("/proc/%d/fd" % node.pid)), 32, "")
    check("resident memory for each partition then", (resident(node) - before) / partitions / 2, 4, "KiB")
    check("clean stop of a node that did nothing", best(5000, stop_idle), 5000, "ms")
    time.sleep(0.5)
    check("restart after SIGKILL", best(1000, restart(signal.SIGKILL)), 1000, "ms")
stop(node, signal.SIGTERM)
results.check("the last stop is clean", broker.log().rstrip().endswith("clean=true"))
sys.exit(results.finish())
