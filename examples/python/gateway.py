"""Calls Flotilla's HTTP API with the standard library."""

import http.client
import json
import os
import random
import time
import urllib.error
import urllib.request

URLS = os.environ.get("GATEWAY_URLS", "http://127.0.0.1:7400").split(",")
# Longer than the gateway's timeout, and than the 10 s between two lines of an idle watch.
TIMEOUT = 30


class ApiError(Exception):
    """An error that a gateway has reported."""

    def __init__(self, error, status=200):
        super().__init__(error["message"])
        self.code = error["code"]
        self.is_temporary = error["retry"] == "backoff" or status in (500, 504)


FAILURES = (ApiError, OSError, http.client.HTTPException, json.JSONDecodeError)


def current_token():
    """Reads the token file for each request, so that a rotation needs no restart."""
    path = os.environ.get("GATEWAY_TOKEN_FILE")
    if not path:
        return os.environ.get("GATEWAY_TOKEN")
    with open(path, encoding="utf-8-sig") as file:
        return next((line for line in map(str.strip, file) if line and line[0] != "#"), None)


def post(name, body):
    """Sends one request, and returns the open response."""
    headers = {"Content-Type": "application/json"}
    if token := current_token():
        headers["Authorization"] = f"Bearer {token}"
    request = urllib.request.Request(f"{URLS[0]}/v1/{name}", json.dumps(body).encode(), headers)
    try:
        return urllib.request.urlopen(request, timeout=TIMEOUT)
    except urllib.error.HTTPError as response:
        with response:
            try:
                error = ApiError(json.load(response)["error"], response.code)
            except (KeyError, TypeError, ValueError):
                # A proxy has answered, so the outcome is unknown.
                error = ConnectionError(f"unexpected reply: {response}")
        raise error from None


def back_off(error):
    """Raises a permanent error. After any other, waits and changes to the next gateway."""
    if isinstance(error, ApiError) and not error.is_temporary:
        raise error
    URLS.append(URLS.pop(0))
    time.sleep(random.uniform(0.1, 0.5))


def call(name, body, attempts=10):
    """Returns the reply. It repeats the request, which must therefore be safe to repeat."""
    for attempt in range(1, attempts + 1):
        try:
            with post(name, body) as response:
                return json.load(response)
        except FAILURES as error:
            if attempt == attempts:
                raise
            back_off(error)
