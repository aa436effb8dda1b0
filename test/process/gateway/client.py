"""Increments two counters in transactions until the key `stop` exists, and prints how often."""

import sys

import redis

client = redis.Redis(host=sys.argv[1], port=int(sys.argv[2]), client_name="python")
binary = bytes(range(256))
assert client.set(b"py:" + binary, binary, ex=1000, nx=True)
assert client.get(b"py:" + binary) == binary
assert list(client.scan_iter("py:*", count=1)) == [b"py:" + binary]
assert client.incrby("py:large", 2**63 - 1) == 2**63 - 1
assert client.info()["role"] == "master"


def increment(pipeline: redis.client.Pipeline) -> None:
    value = int(pipeline.get("python") or 0)
    pipeline.multi()
    pipeline.set("python", value + 1).incr("total")


count = 0
while not client.exists("stop"):
    client.transaction(increment, "python")
    count += 1
print(count)
