"""Increments a counter under a lock until the key `stop` exists, and prints how often."""

import sys

import redis

client = redis.Redis.from_url(sys.argv[1])
count = 0
while not client.exists("stop"):
    with client.lock("python-lock", timeout=600, sleep=0.01) as lock:
        assert lock.owned() and not client.lock("python-lock").acquire(blocking=False)
        value = int(client.get("python") or 0)
        assert lock.extend(600) and client.ttl("python-lock") > 600
        assert lock.reacquire() and client.ttl("python-lock") <= 600
        client.set("python", value + 1)
    count += 1
print(count)
