"""Claims and releases addresses through the ledger's name until standard input ends, then prints what it has seen.

It uses the client of the Python example, which repeats a request until it succeeds.
"""
import json
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, "/usr/share/ipledger/examples")
from address import Claims

CALLERS, KEPT = 3, 4
requests, bindings, stop = [], [], threading.Event()


class TimedClaims(Claims):
    def send(self, *args):
        self.attempts.append(time.monotonic())
        return super().send(*args)

    def ask(self, *args, **options):
        """A request fails from its first attempt until the start of the one that succeeds."""
        self.attempts = []
        answer = super().ask(*args, **options)
        requests.append(self.attempts[-1] - self.attempts[0])
        return answer

    def claim(self, *args):
        start = time.monotonic()
        address = super().claim(*args)
        bindings.append(time.monotonic() - start)
        return address


def call(caller):
    claims, held, count = TimedClaims("load.kubeconfig"), {}, 0
    while not stop.is_set():
        count += 1
        name = f"{sys.argv[1]}-{caller}-{count}"
        held[name] = claims.claim(name, "office")
        if len(held) > KEPT:
            oldest = next(iter(held))
            assert claims.claim(oldest, "office") == held.pop(oldest), f"{oldest} has another address"
            claims.ask("DELETE", f"/{oldest}", harmless=404)
    return held


with ThreadPoolExecutor(CALLERS) as pool:
    callers = [pool.submit(call, caller) for caller in range(CALLERS)]
    while len(bindings) < CALLERS and not any(caller.done() for caller in callers):
        time.sleep(0.1)
    print("running", flush=True)
    sys.stdin.read()
    stop.set()
    held = {name: [address] for caller in callers for name, address in caller.result().items()}
print(json.dumps({"held": held, "requests": requests, "bindings": bindings}))
