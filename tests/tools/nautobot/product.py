"""What ../ipam.py needs to know of Nautobot."""

import os
from pathlib import Path


def set_up(folder):
    os.environ["NAUTOBOT_ROOT"] = folder
    config = Path(folder, "nautobot_config.py")
    config.write_text(f"""
from nautobot.core.settings import *
SECRET_KEY = "for tests only " * 4
ALLOWED_HOSTS = ["*"]
INSTALLATION_METRICS_ENABLED = False
MAX_PAGE_SIZE = 3  # so that a few addresses are several pages
DATABASES["default"].update(NAME="postgres", USER="postgres", HOST={folder!r}, CONN_MAX_AGE=0)
CACHES["default"]["LOCATION"] = "unix://{folder}/redis?db=1"
CELERY_BROKER_URL = "redis+socket://{folder}/redis"
""")
    import nautobot

    nautobot.setup(str(config))


def create_database(create_tables):
    """Adds the rows that Nautobot's migrations would have added."""
    from nautobot.extras.management import populate_status_choices
    from nautobot.ipam.models import get_default_namespace

    create_tables()
    populate_status_choices()
    get_default_namespace()


def token_of(user):
    from nautobot.users.models import Token

    return Token.objects.create(user=user).key
