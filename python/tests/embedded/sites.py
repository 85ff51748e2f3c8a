"""One application in each framework: the dashboard at /admin/baton, the public routes at /baton."""

from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.urls import include, path
from starlette.applications import Starlette

from batonq import asgi_dashboard, asgi_public_routes, wsgi_dashboard, wsgi_public_routes
from batonq.django import dashboard_urls, public_urls

DASHBOARD = {"authorize": lambda _: True}
PUBLIC = {"dashboard_path": "/admin/baton"}

asgi = Starlette()
asgi.mount("/admin/baton", asgi_dashboard(**DASHBOARD))
asgi.mount("/baton", asgi_public_routes(**PUBLIC))


def wsgi(environ, start_response):
    mounts = {"/admin/baton": wsgi_dashboard(**DASHBOARD), "/baton": wsgi_public_routes(**PUBLIC)}
    for prefix, mount in mounts.items():
        if environ["PATH_INFO"].startswith(prefix):
            below = environ["PATH_INFO"].removeprefix(prefix)
            return mount({**environ, "SCRIPT_NAME": prefix, "PATH_INFO": below}, start_response)
    start_response("404 Not Found", [])
    return []


settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    MIDDLEWARE=["django.middleware.csrf.CsrfViewMiddleware"],
)
django_asgi, django_wsgi = get_asgi_application(), get_wsgi_application()
urlpatterns = [
    path("admin/baton/", include(dashboard_urls(**DASHBOARD))),
    path("admin/baton", include(dashboard_urls(**DASHBOARD))),
    path("baton/", include(public_urls(**PUBLIC))),
]
