"""Runs a real Nautobot or NetBox with a PostgreSQL and a Redis of its own, which end with this process.

    TOOL/bin/python tests/tools/ipam.py prepare NAME            makes an empty database and keeps it in TOOL
    TOOL/bin/python tests/tools/ipam.py serve NAME FOLDER PORT  serves a copy on 127.0.0.1, with its data in FOLDER

TOOL is what `tests/tools/build NAME` prints. An administrator's API token is written to FOLDER/token.
"""

import glob
import os
import runpy
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

# The files themselves: restoring a dump is slow.
DATABASE = Path(sys.prefix, "database.tar.gz")
# PostgreSQL refuses to run as root.
UNPRIVILEGED = ["--reuid=65534", "--regid=65534", "--clear-groups"] if os.geteuid() == 0 else []


def start_databases(folder):
    os.environ["PATH"] += ":" + ":".join(sorted(glob.glob("/usr/lib/postgresql/*/bin"), reverse=True))
    os.environ.update(PGHOST=folder, PGUSER="postgres", PGDATABASE="postgres", PGPORT="5432")
    os.chdir(folder)
    if UNPRIVILEGED:
        os.chown(folder, 65534, 65534)
    child = ["setpriv", *UNPRIVILEGED, "--pdeathsig=QUIT"]
    if DATABASE.exists():
        subprocess.run([*child, "tar", "-xz"], input=DATABASE.read_bytes(), check=True)
    else:
        subprocess.run([*child, "initdb", "--no-sync", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--locale=C.UTF-8", "data"], check=True)
    postgres = subprocess.Popen([*child, "postgres", "-D", "data", "-F", "-h", "", "-k", folder, "-c", "jit=off", "-c", "max_wal_size=32MB", "-c", "autovacuum=off"])
    subprocess.Popen(["setpriv", "--pdeathsig=KILL", "redis-server", "--port", "0", "--unixsocket", "redis", "--save", ""])
    while subprocess.run(["pg_isready", "-q"]).returncode != 0:
        if postgres.poll() is not None:
            sys.exit(f"PostgreSQL did not start (see above); if it was upgraded, remove {sys.prefix}")
        time.sleep(0.2)
    return postgres


def load(name, folder):
    """Sets Django up, and returns what NAME/product.py defines."""
    product = runpy.run_path(str(HERE / name / "product.py"))
    product["set_up"](folder)
    return product


def prepare(name):
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        postgres = start_databases(folder)
        product = load(name, folder)
        from django.apps import apps
        from django.conf import settings
        from django.core.management import call_command

        # Tables straight from the models. Replaying years of migrations takes ten minutes for each product.
        settings.MIGRATION_MODULES = {app.label: None for app in apps.get_app_configs()}
        product["create_database"](lambda: call_command("migrate", run_syncdb=True, interactive=False, skip_checks=True))
        postgres.send_signal(signal.SIGINT)
        postgres.wait()
        subprocess.run(["tar", "-czf", DATABASE, "data"], check=True)


def serve(name, folder, port):
    start_databases(folder)
    token_of = load(name, folder)["token_of"]
    from django.contrib.auth import get_user_model
    from django.core.handlers.wsgi import WSGIHandler
    from django.core.servers.basehttp import run

    Path("token").write_text(token_of(get_user_model().objects.create(username="admin", is_superuser=True)))
    run("127.0.0.1", int(port), WSGIHandler(), threading=True, on_bind=lambda port: print(f"Running on http://127.0.0.1:{port}", flush=True))


# Compiling them anew would be most of each start.
sys.dont_write_bytecode = False
HERE = Path(__file__).resolve().parent
# The folders beside this file have the names of the packages.
sys.path.remove(str(HERE))
{"prepare": prepare, "serve": serve}[sys.argv[1]](*sys.argv[2:])
