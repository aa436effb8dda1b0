"""Moves an amount between two counters at most once: transfer.py ID FROM TO AMOUNT

After a crash, run it again with the same ID.
"""

import sys

from gateway import FAILURES, ApiError, call


def transfer(request_id, source, target, amount):
    """Returns "applied" or "not-applied". Either answer is final."""
    writes = [
        {"type": "increment", "key": source, "by": str(-amount), "min": 0},
        {"type": "increment", "key": target, "by": str(amount)},
    ]
    try:
        call("atomic", {"requestId": request_id, "writes": writes})
        return "applied"
    except FAILURES as error:
        if isinstance(error, ApiError) and error.code == "FLOTILLA_REQUEST_ID_REUSED":
            raise  # The outcome would be that of another transfer.
        print(error, file=sys.stderr)
        # Even after a refusal, a delayed earlier attempt could still be applied.
        return call("settle", {"requestId": request_id})["outcome"]


if __name__ == "__main__":
    if len(sys.argv) != 5 or not sys.argv[4].isdecimal():
        sys.exit(__doc__)
    print(transfer(*sys.argv[1:4], int(sys.argv[4])))
