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


def test_every_quarantined_job_blocks_the_jobs_that_a_plugin_orders():
    plain = Keys(("job debounced", "j book", "j*"))
    for key in ("j book", "j*"):
        assert blocks(OF_A, "invalid_input", key)
        assert blocks(plain, "invalid_input", key)
    assert not blocks(plain, "invalid_input", "job debounced")
