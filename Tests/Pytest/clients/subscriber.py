"""The subscriber for subscriptions.yaml. Usage: subscriber.py [--asyncio] RECIPIENT AFTER TIMEOUT [KEEP_ALIVE]"""

import asyncio
import signal
import sys
from pathlib import Path

from tandem_client import AsyncTandem, Tandem, TandemError

states = [""]


def say(line):
    print(line, flush=True)


def enter(state):
    if state == "online" or state != states[-1]:
        say(state)
    states.append(state)


def on_error(error):
    print(error, file=sys.stderr)
    enter("offline")


def fetch_token():
    text = Path("token").read_text()
    if text == "fail":
        say("token failed")
        raise ConnectionError("the login server is down")
    return text


def run_blocking(settings, options):
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        for message in Tandem(**settings).subscribe(**options):
            say(f"message {message['content']}")
    except KeyboardInterrupt:
        say("cancelled")


async def run_asyncio(settings, options):
    async def subscribe():
        async for message in AsyncTandem(**settings).subscribe(**options):
            say(f"message {message['content']}")

    subscription = asyncio.ensure_future(subscribe())
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, subscription.cancel)
    try:
        await subscription
    except asyncio.CancelledError:
        say("cancelled")


def main():
    recipient, after, timeout, *keep_alive = (each for each in sys.argv[1:] if each != "--asyncio")
    settings = {"timeout": float(timeout), "token": fetch_token if Path("token").exists() else None}
    options = {
        "recipient": recipient,
        "after": after,
        "on_open": lambda: enter("online"),
        "on_error": on_error,
        "on_gap": lambda through: say(f"gap {through}"),
        **({"keep_alive": int(keep_alive[0])} if keep_alive else {}),
    }
    try:
        if "--asyncio" in sys.argv:
            asyncio.run(run_asyncio(settings, options))
        else:
            run_blocking(settings, options)
    except TandemError as error:
        say(f"rejected {error.type or '-'}")
        sys.exit(str(error))


if __name__ == "__main__":
    main()
