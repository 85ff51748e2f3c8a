from django.test import TestCase, override_settings

from .models import Order
from .tasks import count, count_isolated, refund, ship


@override_settings(BATON={"eager": True})
class Eager(TestCase):
    def test_tasks_run_in_the_transaction_of_the_test(self):
        result = ship.get_result(self.client.post("/order").text)
        counted = count.enqueue(state="shipped")
        counted.refresh()

        assert (result.status, Order.objects.get().state) == ("SUCCESSFUL", "shipped")
        assert counted.return_value == count_isolated.enqueue().result() == 1

    async def test_so_do_those_of_an_asynchronous_test(self):
        await Order.objects.acreate()
        result = await count.aenqueue(state="new")
        await result.arefresh()

        assert result.return_value == 1

    def test_a_failure_is_a_result(self):
        with self.assertLogs("batonq", "ERROR"):
            result = refund.enqueue(1)
        result.refresh()

        assert (result.status, len(result.errors)) == ("FAILED", 2)
