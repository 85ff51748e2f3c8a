from batonq import task

from .models import Order


@task
def write_receipt(order_id: int) -> str:
    return f"Receipt for {Order.objects.get(id=order_id).item}"
