from batonq.outbox.line import HeldKeys, Keys
from batonq.outbox.store import Head

OF_A = Keys(("j*=A", "j*any", "j book", "j*"), ("j*=A", "j*unknown"), is_ordered=True)


def blocks(keys, code, key):
    """Whether a quarantined job with these keys blocks an entry that awaits `key`."""
    held = HeldKeys()
    first = Head("first", "job", "book", 1, code, is_parked=False, is_quarantined=True)
    held.add(first, keys, code, is_quarantined=True)
    return held.blocker_of(first._replace(position=2), Keys(awaits=(key,))) is not None


def test_a_quarantined_entry_blocks_its_ordered_key_unless_it_is_a_duplicate():
    assert blocks(OF_A, "invalid_input", "j*=A")
    assert not blocks(OF_A, "unique_conflict", "j*=A")


def test_a_quarantined_entry_blocks_jobs_that_a_plugin_orders_only_if_its_key_is_unknown():
    unknown = Keys(("j*unknown", "j*any", "j book", "j*"), ("j*any",), is_ordered=True)
    for key in ("j book", "j*"):
        assert not blocks(OF_A, "invalid_input", key)
        assert blocks(unknown, "invalid_input", key)
