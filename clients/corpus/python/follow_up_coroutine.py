"""Idempotent work charges a card, and returns a receipt email for its first caller to send."""

import asyncio
import os

from leasehold_client import Client, NoResult

client = Client(os.environ["LEASEHOLD_STORE"])


async def send_receipt(order: str) -> None:
    print("receipt for", order)


@client.idempotent(lambda order: f"charges/{order}")
async def charge(order: str) -> dict[str, object]:
    print("charged", order)
    return {"order": order, "follow_up": send_receipt(order)}


async def main() -> None:
    for _ in range(3):
        try:
            await charge("a1")
        except NoResult as done:
            if done.value is not None:
                await done.value["follow_up"]
            print("acknowledged")


asyncio.run(main())
