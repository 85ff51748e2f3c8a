import os

from psycopg.conninfo import conninfo_to_dict

SECRET_KEY = "test"
ALLOWED_HOSTS = ["testserver"]
ROOT_URLCONF = "shop.urls"
INSTALLED_APPS = ["batonq.django", "shop"]
TASKS = {
    "default": {
        "BACKEND": "batonq.django.BatonBackend",
        "QUEUES": ["default", "mail"],
        "OPTIONS": {
            "*": {"retry": {"base": 0}, "max_attempts": 20},
            "shop.tasks.refund": {"max_attempts": 2},
        },
    }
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
