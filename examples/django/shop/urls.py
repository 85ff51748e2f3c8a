from django.contrib import admin
from django.urls import include, path

from batonq.django import dashboard_urls

from . import views

dashboard = dashboard_urls(authorize=lambda request: request.user.is_staff, login_url="admin:login")

urlpatterns = [
    path("orders/<item>", views.order),
    path("admin/baton/", include(dashboard)),
    path("admin/", admin.site.urls),
]
