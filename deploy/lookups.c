// Part of the static program. Its glibc would load the modules that the host's nsswitch.conf names, and a module such as
// systemd's crashes in a static program. So users and hosts are looked up only in the ways that glibc has built in.
#include <nss.h>

__attribute__((constructor)) static void use_no_modules(void) {
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("hosts", "files dns");
}
