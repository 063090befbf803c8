"""The calls that reach the engine as JSON take the same values as the other calls."""

import enum
import math
import unittest
from decimal import Decimal
from fractions import Fraction

from leasehold_client import Client

from tests.site import until


class Whole:
    """Like an integer of numpy, it is not an `int`."""

    def __init__(self, value: int) -> None:
        self.value = value

    def __index__(self) -> int:
        return self.value


class Seconds:
    def __float__(self) -> float:
        return 3600.0


Name = enum.Enum("Name", {"KEY": "clé/\U0001f512"}, type=str)
Count = enum.IntEnum("Count", {"HOUR": 3600})


class ArgumentsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.client = Client("memory:")
        self.addCleanup(self.client.close)

    def test_a_time_is_any_number(self) -> None:
        names = ("every", "at_least", "no_later_than", "ttl", "max_hold", "wait")
        for time in (Decimal("3600.5"), Fraction(7201, 2), Count.HOUR, Whole(3600), Seconds()):
            turn = self.client.begin(type(time).__name__, **dict.fromkeys(names, time))
            self.assertGreater(turn.remaining(), 3000)
        endless = dict.fromkeys(("wait", "max_hold", "no_later_than"), math.inf)
        self.assertTrue(self.client.begin("endless", every=3600, at_least=-1, **endless))
        self.assertRaises(TypeError, self.client.begin, "text", every="3600")

    def test_a_count_is_any_integer(self) -> None:
        for retries in (True, Count.HOUR, Whole(2)):
            turn = self.client.begin(type(retries).__name__, version="1", retries=retries)
            self.assertEqual(self.client.break_lock(turn.key, fence=False), [])
            self.assertEqual(len(self.client.break_lock(turn.key, fence=Whole(turn.fence))), 1)
        self.assertEqual(self.client.break_lock("free", fence=True), [])

    def test_a_member_of_an_enum_counts_by_its_value(self) -> None:
        self.client.begin(Name.KEY, version=Name.KEY, owner=Name.KEY)
        # A running job enters the list in the background.
        until(lambda: [job["key"] for job in self.client.jobs(Name.KEY)] == [Name.KEY.value])
        broken = self.client.break_lock(Name.KEY, reason=Name.KEY)
        self.assertEqual([holder["owner"] for holder in broken], [Name.KEY.value])

    def test_surrogates_raise_the_same_error_in_each_call(self) -> None:
        for key in ("file\udcff", "\ud83d\udd12"):
            for call in (self.client.acquire, self.client.inspect, self.client.jobs):
                self.assertRaises(UnicodeEncodeError, call, key)
