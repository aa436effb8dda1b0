"""Becomes the leader, and writes ELECTION/owner once a second until it is deposed: leader.py ELECTION NAME"""

import sys
import time

from gateway import FAILURES, ApiError, back_off, call

TTL = "10s"


def campaign(election, name):
    while True:
        try:
            return call("lock", {"election": election, "value": name, "ttl": TTL, "wait": "20s"}, attempts=1)
        except FAILURES as error:
            print("waiting:", error, file=sys.stderr)
            back_off(error)


def lead(election, name):
    grant = campaign(election, name)
    held = {"election": election, "token": grant["token"]}
    write = {"type": "put", "key": f"{election}/owner", "value": name}
    try:
        while True:
            # The check refuses the write of a former leader, however long this process was paused.
            call("atomic", {"checks": [grant["check"]], "writes": [write]})
            print("wrote with token", grant["token"], flush=True)
            call("renew", {**held, "ttl": TTL})
            time.sleep(1)
    except ApiError as error:
        if error.code not in ("FLOTILLA_CONFLICT", "FLOTILLA_LEASE_LOST"):
            raise
        print("deposed")
    finally:
        call("unlock", held)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    lead(*sys.argv[1:])
