/*
 * The log reserves the space of its files in advance, so that a full disk cannot fail a write (W6).
 * On copy-on-write file systems zeros reserve no space. Btrfs writes in place if the file has the
 * no-copy flag, which a new file inherits from its directory. Btrfs then keeps no checksums for the
 * file, but the log has its own.
 */
#include "base/fs/file_system.h"

#include "base/fs/files.h"

#include <errno.h>
#include <linux/fs.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

enum kind { IN_PLACE, NETWORK, MEMORY, USER_SPACE, OVERLAY, COPIES, BTRFS };

struct type {
    uint32_t number; // of statfs(2)
    enum kind kind;
    const char *name;
};

static const struct type TYPES[] = {
    // Both keep a reserve for the metadata that a first write into allocated space needs.
    {0x0000ef53, IN_PLACE, "ext4"},
    {0x58465342, IN_PLACE, "XFS"},
    // Neither locks nor syncs are reliable there.
    {0x00006969, NETWORK, "NFS"},
    {0x0000517b, NETWORK, "SMB"},
    {0xff534d42, NETWORK, "CIFS"},
    {0xfe534d42, NETWORK, "SMB2"},
    {0x00c36400, NETWORK, "Ceph"},
    {0x5346414f, NETWORK, "AFS"},
    {0x6b414653, NETWORK, "AFS"},
    {0x73757245, NETWORK, "Coda"},
    {0x0000564c, NETWORK, "NCP"},
    {0x0bd00bd0, NETWORK, "Lustre"},
    {0x19830326, NETWORK, "BeeGFS"},
    {0x786f4256, NETWORK, "a VirtualBox share"},
    {0x01021994, MEMORY, "tmpfs"},
    {0x858458f6, MEMORY, "ramfs"},
    {0x65735546, USER_SPACE, "FUSE"},
    {0x01021997, USER_SPACE,
     "9P"}, // a Windows drive under WSL 2, or a volume under gVisor
    {0x794c7630, OVERLAY, "overlay"},
    {0x9123683e, BTRFS, "btrfs"},
    {0x2fc12fc1, COPIES, "ZFS"},
    {0xca451a4e, COPIES, "bcachefs"},
};

static const struct type *find_type(uint32_t number)
{
    for (size_t i = 0; i < sizeof TYPES / sizeof TYPES[0]; i++) {
        if (TYPES[i].number == number) {
            return &TYPES[i];
        }
    }
    return nullptr;
}

bool file_system_is_no_copy(int handle)
{
    int flags = 0;
    return ioctl(handle, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_NOCOW_FL) != 0;
}

/* Returns 0 or an errno. */
static int set_no_copy(int directory)
{
    const int compression = FS_COMPR_FL | FS_NOCOMP_FL;
    int flags = 0;
    int result = ioctl(directory, FS_IOC_GETFLAGS, &flags);
    if (result == 0 && (flags & compression) != 0) {
        // Btrfs accepts the no-copy flag only if these are not set.
        flags &= ~compression;
        result = ioctl(directory, FS_IOC_SETFLAGS, &flags);
    }
    if (result == 0 && (flags & FS_NOCOW_FL) == 0) {
        flags |= FS_NOCOW_FL;
        result = ioctl(directory, FS_IOC_SETFLAGS, &flags);
    }
    return result == 0 ? 0 : errno;
}

static void examine_btrfs(int directory, struct file_system *out)
{
    int error = set_no_copy(directory);
    out->is_no_copy = error == 0;
    if (error != 0) {
        (void)snprintf(
            out->warning, sizeof out->warning,
            "the data directory is on btrfs, and its no-copy flag (chattr +C) cannot "
            "be set: %s. Without it no space is reserved for the log, and a full disk "
            "stops this node",
            files_strerror(error).text);
    }
}

static void examine_type(const struct type *type, int directory, struct file_system *out)
{
    switch (type->kind) {
    case IN_PLACE:
        out->can_allocate = true;
        break;
    case NETWORK:
        out->network = type->name;
        break;
    case MEMORY:
        out->is_memory = true;
        (void)snprintf(out->warning, sizeof out->warning,
                       "the data directory is in memory (%s): it is lost when this "
                       "machine stops",
                       type->name);
        break;
    case USER_SPACE:
        (void)snprintf(
            out->warning, sizeof out->warning,
            "the data directory is on a %s file system: locks and syncs are only as "
            "reliable as the program that implements it. A local disk is safer",
            type->name);
        break;
    case OVERLAY:
        out->is_no_copy = set_no_copy(directory) == 0; // it may be on btrfs
        (void)snprintf(out->warning, sizeof out->warning,
                       "the data directory is on an %s file system: if that belongs to a "
                       "container, the data is deleted with it. Use a volume",
                       type->name);
        break;
    case COPIES:
        (void)snprintf(
            out->warning, sizeof out->warning,
            "the data directory is on %s, which reserves no space for the log: a full "
            "disk stops this node",
            type->name);
        break;
    case BTRFS:
        examine_btrfs(directory, out);
        break;
    }
}

int file_system_examine(int directory, struct file_system *out)
{
    struct statfs status;
    *out = (struct file_system){};
    if (fstatfs(directory, &status) != 0) {
        return errno;
    }
    const struct type *type = find_type((uint32_t)status.f_type);
    if (type != nullptr) {
        examine_type(type, directory, out);
    }
    return 0;
}

bool file_system_keeps_space(int handle)
{
    struct statfs status;
    const struct type *type =
        fstatfs(handle, &status) == 0 ? find_type((uint32_t)status.f_type) : nullptr;
    return type != nullptr &&
           (type->kind == IN_PLACE || type->kind == BTRFS || type->kind == MEMORY);
}

/* Large temporary files must avoid a tmpfs, where they count against their writer's memory. */
bool file_system_is_memory(const char *path)
{
    struct statfs status;
    const struct type *type =
        statfs(path, &status) == 0 ? find_type((uint32_t)status.f_type) : nullptr;
    return type != nullptr && type->kind == MEMORY;
}
