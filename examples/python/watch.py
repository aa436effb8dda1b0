"""Keeps a copy of the settings under a prefix, and prints each change: watch.py PREFIX

Keys and values must be text.
"""

import json
import sys

from gateway import FAILURES, ApiError, back_off, call, post


def load(prefix):
    settings, page = {}, {"next": {}}
    while page["next"] is not None:
        page = call("scan", {"prefix": prefix, **page["next"]})
        settings.update((record["key"], record) for record in page["records"])
    print("loaded", len(settings), flush=True)
    return settings


def apply(settings, event):
    key = event["key"]
    if key in settings and settings[key]["version"] >= event["version"]:
        return  # The scan has already seen this change.
    if event["type"] == "put":
        settings[key] = event
        print("put", key, event["value"], flush=True)
    elif settings.pop(key, None):
        print("delete", key, flush=True)


def watch(prefix):
    settings, position = {}, {}
    while True:
        try:
            with post("watch", {"prefix": prefix, **position}) as stream:
                for text in stream:
                    if not text.endswith(b"\n"):
                        break
                    line = json.loads(text)
                    if "error" in line:
                        raise ApiError(line["error"])
                    if not position:
                        # The watch has started, so it reports whatever the scan misses.
                        settings = load(prefix)
                    for event in line["events"]:
                        apply(settings, event)
                    position = {"cursor": line["cursor"]}
            raise ConnectionError("the stream has ended")
        except FAILURES as error:
            print("reconnecting:", error, file=sys.stderr)
            if isinstance(error, ApiError) and error.code == "FLOTILLA_CURSOR_EXPIRED":
                position = {}
            else:
                back_off(error)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    watch(sys.argv[1])
