import os

from clients.peers import record_telemetry
from psycopg.conninfo import conninfo_to_dict

record_telemetry()

SECRET_KEY = "test"
ALLOWED_HOSTS = ["testserver"]
ROOT_URLCONF = "shop.urls"
INSTALLED_APPS = ["batonq.django", "shop"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
TIME_ZONE = "Asia/Tokyo"
BATON = {"transactional": True}
TASKS = {
    "default": {
        "BACKEND": "batonq.django.BatonBackend",
        "QUEUES": ["default", "mail"],
        "OPTIONS": {
            "*": {"retry": {"base": 0}, "max_attempts": 20},
            "shop.tasks.refund": {"max_attempts": 2},
            "shop.tasks.spin": {
                "isolate": True,
                "attempt_timeout": "500ms",
                "cancel_grace": 0,
                "max_attempts": 1,
            },
            "shop.elsewhere.apart": {"isolate": True},
        },
    },
    "any_queue": {"BACKEND": "batonq.django.BatonBackend", "QUEUES": []},
}
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": "db.sqlite3",
        "OPTIONS": {"timeout": 60},
    }
}
if url := os.environ["SHOP_DATABASE"]:
    options = conninfo_to_dict(url)
    DATABASES["default"] = {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": options.pop("dbname"),
        "OPTIONS": options,
    }
