from django.db import transaction
from django.http import HttpResponse
from django.urls import path

from .models import Order
from .tasks import refund, ship


@transaction.atomic
def order(request):
    result = ship.enqueue(Order.objects.create().pk)
    transaction.set_rollback("declined" in request.POST)
    return HttpResponse(result.id)


@transaction.atomic
def complain(request):
    return HttpResponse(refund.enqueue(5).id)


urlpatterns = [path("order", order), path("complain", complain)]
