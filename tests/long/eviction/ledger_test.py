"""Checks that the judge finds each kind of violation, and accepts what Holdfast allows."""
import unittest

from ledger import DOUBLED_RUN, FALLING_TOKEN, OVERLAP, PAUSED_RUN, UNDONE_RESIZE, Judge


def enter(who: str, mode: str, fence: int, slot: int = 0, permits: int = 0) -> str:
    return f"enter {who} name {mode} {fence} {slot} {permits}"


def violations(*lines: str) -> list[str]:
    judge = Judge()
    judge.read(list(lines))
    return [kind for kind, _ in judge.findings]


class JudgeTest(unittest.TestCase):
    def test_a_writer_excludes_everybody(self) -> None:
        writer = enter("a", "exclusive", 2)
        self.assertEqual(violations(writer, enter("b", "exclusive", 3)), [OVERLAP])
        self.assertEqual(violations(writer, enter("b", "shared", 3)), [OVERLAP])
        self.assertEqual(violations(enter("b", "shared", 1), writer), [OVERLAP])
        self.assertEqual(violations(writer, "leave a", enter("b", "exclusive", 3)), [])

    def test_readers_share_a_lock_in_any_order(self) -> None:
        self.assertEqual(violations(enter("a", "shared", 2), enter("b", "shared", 1)), [])

    def test_permits_are_limited_by_slot_and_by_number(self) -> None:
        first = enter("a", "permit", 1, slot=1, permits=2)
        second = enter("b", "permit", 1, slot=2, permits=2)
        third = enter("c", "permit", 2, slot=3, permits=2)
        same_slot = enter("c", "permit", 2, slot=1, permits=2)
        self.assertEqual(violations(first, second), [])
        self.assertEqual(violations(first, second, third), [OVERLAP])
        self.assertEqual(violations(first, same_slot), [OVERLAP])

    def test_a_token_must_rise(self) -> None:
        lines = [enter("a", "exclusive", 2), "leave a", enter("b", "exclusive", 2)]
        self.assertEqual(violations(*lines), [FALLING_TOKEN])

    def test_a_resize_must_last(self) -> None:
        outdated = enter("a", "permit", 1, slot=1, permits=3)
        self.assertEqual(violations("resized name 2", outdated), [UNDONE_RESIZE])

    def test_a_job_runs_once_for_each_time_unless_it_is_paused(self) -> None:
        self.assertEqual(violations("ran job 1", "ran job 2", "ran other 1"), [])
        self.assertEqual(violations("ran job 1", "ran job 1"), [DOUBLED_RUN])
        self.assertEqual(violations("paused job", "ran job 1"), [PAUSED_RUN])


if __name__ == "__main__":
    unittest.main()
