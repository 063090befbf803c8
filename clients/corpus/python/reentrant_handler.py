"""A handler triggers its own event again, and treats that call as a duplicate."""

import asyncio
import os

from leasehold_client import Client, InProgress, Nested

client = Client(os.environ["LEASEHOLD_STORE"])


async def on_saved(wait: float) -> object:
    def notify(_held: object) -> asyncio.Future[list[object]]:
        return asyncio.gather(on_saved(wait))

    try:
        return await client.run_idempotent_async(f"saves/{wait}", notify, wait=wait)
    except (InProgress, Nested) as error:
        return f"duplicate skipped: {type(error).__name__}"


print(asyncio.run(on_saved(0)))
print(asyncio.run(on_saved(0.2)))
