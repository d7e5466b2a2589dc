"""Hosts on one private network: namespaces with a real systemd, on overlays of an empty Debian."""
import os
import shutil
import subprocess
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ADDRESSES = {"h1": "10.0.0.1", "h2": "10.0.0.2", "h3": "10.0.0.3", "spare": "10.0.0.4", "ops": "10.0.0.9"}
PATIENCE = 180


def sh(script, prefix=(), check=True):
    """Runs a script that stops at its first failure, and returns its standard output."""
    command = [*prefix, "bash", *["--login"] * bool(prefix), "-c", "set -eo pipefail\n" + script]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode == 0 or not check, f"{script}\nended with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def until(what, holds):
    deadline = time.monotonic() + PATIENCE
    while not (found := holds()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.3)
    return found


class Site:
    """For the first process of new PID, network and mount namespaces. `work/common` is laid over the Debian of every host."""

    def __init__(self, work, debian, cgroup):
        self.work, self.debian, self.cgroup = work, debian, cgroup
        self.running, self.boots = {}, 0
        sh(f"""ip link set lo up; ip link add net0 up type bridge
            mkdir -p {work}/common/root/.ssh; cd {work}/common/root/.ssh
            ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys
            printf 'StrictHostKeyChecking no\nLogLevel error\nKexAlgorithms curve25519-sha256\n' >config""")
        self.point_name_to("h1")

    def point_name_to(self, *names):
        lines = ["127.0.0.1 localhost", *(f"{address} {name}" for name, address in ADDRESSES.items())]
        lines += [f"{ADDRESSES[name]} ledger.example.org" for name in names]
        # In place and at one length, so that a host never reads half a file.
        file = os.open(self.work / "hosts", os.O_WRONLY | os.O_CREAT, 0o644)
        os.write(file, ("\n".join(lines).ljust(500) + "\n").encode())
        os.close(file)

    def boot(self, name):
        self.boots += 1
        cgroup = self.cgroup / f"{name}-{self.boots}"
        cgroup.mkdir()
        process = subprocess.Popen(["sh", "-c", f"""echo 0 >{cgroup}/cgroup.procs
            exec unshare --net --mount --pid --uts --ipc --cgroup --kill-child {HERE}/boot {name} {self.debian} {self.work}"""],
                                   stdin=subprocess.DEVNULL)

        def systemd():
            assert process.poll() is None, f"{name} does not boot"
            return sh(f"pgrep -x systemd -P {process.pid}", check=False)

        pid, address = until(f"{name} boots", systemd), ADDRESSES[name]
        self.running[name] = process, pid
        sh(f"ip link add to-{name} up master net0 type veth peer name eth0 address 02:00:00:00:00:0{address[-1]} netns {pid}")
        self.on(name, f"ip address add {address}/24 dev eth0; ip link set eth0 up")
        until(f"{name} is up", lambda: self.on(name, "systemctl is-active ssh", check=False) == "active")

    def cut_power(self, name):
        """The cable goes first, so that nobody is told that a connection has ended."""
        process, pid = self.running.pop(name)
        sh(f"ip link delete to-{name}")
        process.kill()
        process.wait()
        # Its systemd dies with it, as a child of ours now.
        os.waitpid(int(pid), 0)

    def destroy(self, name):
        self.cut_power(name)
        shutil.rmtree(self.work / name)

    def enter(self, name):
        """What runs a command as root of a host."""
        namespaces = ["--net", "--mount", "--pid", "--uts", "--ipc"]
        return ["nsenter", "--target", self.running[name][1], *namespaces, "/usr/bin/env", "-i", "-C", "/root", "HOME=/root", "LANG=C.UTF-8"]

    def on(self, name, script, check=True):
        return sh(script, self.enter(name), check)
