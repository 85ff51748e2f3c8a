"""Only the SDK writes marks. test/conformance/markers.ci.test.ts tries every route."""

import copy
import json
import pickle
from decimal import Decimal
from queue import SimpleQueue

import pytest
from pydantic import BaseModel

from batonq import BatonError, Client, current_job, durable, task
from batonq.json_text import to_json
from batonq.marks import DATA_START
from batonq.typed.shape import Shape, shape_of


class Approved(BaseModel):
    note: str = ""


class Declined(BaseModel):
    note: str = ""


class Closed(BaseModel, extra="forbid"):
    note: str


@task
def decide(decision: Approved | Declined) -> str:
    return type(decision).__name__


def test_data_cannot_choose_a_class():
    forwarded = json.loads(json.dumps(decide.prepare(Declined(note="no")).input))

    with pytest.raises(BatonError, match=r"\$batonq .* Declined would arrive as Approved"):
        decide.signature.arguments_of(to_json("input", forwarded))


def test_data_cannot_unset_a_field():
    text = to_json("input", {"note": "a", "$batonq": {"unset": ["note"]}})

    assert shape_of(Approved).load("input", text).model_fields_set == {"note"}


def test_a_closed_model_takes_a_forwarded_mark_that_changes_nothing():
    text = to_json("input", {"note": "a", "$batonq": {"like": "shop:Closed"}})

    assert shape_of(Closed).load("input", text) == Closed(note="a")


@pytest.mark.parametrize(
    "mark", [{"value": {"cents": 9}}, {"value": 9, "types": []}, {"value": 9, "lost": ""}, {"a": 1}]
)
def test_data_that_an_earlier_sdk_has_stored_replaces_no_member(mark):
    form = {"cents": 5, "$batonq": mark}

    assert shape_of(dict).load("input", json.dumps(form, separators=(",", ":")).encode()) == form


def test_an_object_can_have_a_mark_and_data_of_its_name():
    shape, value = shape_of(dict[str, str | Decimal]), {"$batonq": "a", "price": Decimal(1)}

    text = shape.encode("input", value)

    assert shape.load("input", text) == value
    assert json.loads(text) == {"$batonq": "a", "price": "1"}


def test_a_prepared_input_keeps_its_marks_in_a_copy():
    given = decide.using(idempotency_key="a").prepare(Declined()).input

    for other in (copy.deepcopy(given), pickle.loads(pickle.dumps(given))):
        assert decide.signature.arguments_of(to_json("input", other))[0] == [Declined()]


def test_an_iterator_beside_such_data_keeps_its_items():
    assert to_json("a", {"$batonq": {"b": (n for n in (1, 2))}}) == b'{%b"b":[1,2]}}' % DATA_START


def test_a_run_cannot_have_the_name_of_events():
    with pytest.raises(BatonError, match="use emit"):
        Client().runs.start("*app event", {}, correlation_id="order.paid", tx=object())


def test_another_class_with_the_same_json_is_another_call(baton):
    keyed = decide.using(idempotency_key="decision")
    keyed.enqueue(Approved(note="a"))

    with pytest.raises(BatonError) as refusal:
        keyed.enqueue(Declined(note="a"))

    assert refusal.value.code == "idempotency_conflict"


def test_a_message_of_another_class_is_no_repeat(baton):
    @durable
    async def review(ctx): ...

    run = review.start()
    run.send("decision", Approved(note="a"), id="1")

    with pytest.raises(BatonError, match="another name or payload"):
        run.send("decision", Declined(note="a"), id="1")


def test_progress_and_logs_keep_data_with_markers(baton):
    data = {"a": {"$baton": "encoded:k::"}, "$batonq~": 1}

    @task
    def report():
        current_job().progress(data)
        current_job().log.warning("seen", extra={"data": data})

    baton.worker([report])
    (job := report.enqueue()).result(120)

    assert job.get().progress == data
    assert [line.fields for line in job.logs()] == [{"data": data}]


def test_a_schedule_keeps_the_class_of_its_input(baton):
    seen = SimpleQueue()

    @task
    def remind(decision: Approved | Declined):
        seen.put(decision)

    baton.worker([remind.schedule(every="1s", input={"decision": Declined(note="no")})])

    assert seen.get(timeout=120) == Declined(note="no")


def test_a_reader_without_an_annotation_gets_a_union_as_json():
    text = shape_of(Approved | Declined).encode_result(Declined(note="no"), is_exact=False)

    assert Shape().load("result", text) == {"note": "no"}
