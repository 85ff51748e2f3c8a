from django.core.exceptions import BadRequest
from django.db import transaction
from django.http import HttpResponse
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.http import require_POST

from .models import Order
from .tasks import write_receipt


@csrf_exempt
@require_POST
def order(request, item):
    with transaction.atomic():
        job = write_receipt.enqueue(Order.objects.create(item=item).id)
        if item == "unicorn":
            raise BadRequest("Sold out")  # Leaves neither an order nor a job.
    return HttpResponse(job.result(timeout="1m"), content_type="text/plain")
