/*
 * permissions.c - `consens sync` replaces its whole directory at each change. These functions carry
 * the owner, group, mode and ACLs that an administrator has set over to the new directory, so that
 * the same users can read it. An int result is 0 or an errno.
 */
#include "cli/deliver/permissions.h"

#include "base/bytes.h"
#include "base/digest.h"

#include <errno.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACCESS_ACL  "system.posix_acl_access"
#define DEFAULT_ACL "system.posix_acl_default"

enum {
    MODE_BITS = 07777,
    READ_AND_ENTER = S_IROTH | S_IXOTH,
    ACL_HEAD_BYTES = 12, // the version, and the owner's entry
};

/* Replaces `out` by the names of the attributes, each with its NUL. */
static int list_attributes(int directory, struct cs_buffer *out)
{
    ssize_t bytes = flistxattr(directory, (char *)buffer_reserve(out, XATTR_LIST_MAX),
                               XATTR_LIST_MAX);
    out->bytes = bytes > 0 ? (size_t)bytes : 0;
    return bytes >= 0 || errno == ENOTSUP ? 0 : errno;
}

static int read_attribute(int directory, const char *name, struct cs_buffer *out)
{
    out->bytes = 0;
    ssize_t bytes =
        fgetxattr(directory, name, buffer_reserve(out, XATTR_SIZE_MAX), XATTR_SIZE_MAX);
    out->bytes = bytes > 0 ? (size_t)bytes : 0;
    return bytes >= 0 ? 0 : errno;
}

static bool has_attribute(int directory, const char *name)
{
    return fgetxattr(directory, name, NULL, 0) >= 0;
}

/* Comparing two digests reveals that somebody has changed the permissions in between. */
int permissions_digest(int directory, uint64_t *out_digest)
{
    struct cs_buffer names = {0};
    struct cs_buffer value = {0};
    struct stat status;
    if (fstat(directory, &status) != 0) {
        return errno;
    }
    const uint32_t fields[] = {status.st_uid, status.st_gid, status.st_mode};
    *out_digest = digest_64(fields, sizeof fields, 0);
    int error = list_attributes(directory, &names);
    for (size_t at = 0; at < names.bytes && error == 0;) {
        const char *name = (const char *)names.data + at;
        at += strlen(name) + 1;
        error = read_attribute(directory, name, &value);
        // A sum, because the order of the names is not defined.
        *out_digest +=
            digest_64(value.data, value.bytes, digest_64(name, strlen(name), 0));
    }
    buffer_fini(&names);
    buffer_fini(&value);
    return error;
}

/* Sets only values that differ, because a user may inherit a label without the right to set it. */
static int copy_attributes(int from, int to)
{
    struct cs_buffer names = {0};
    struct cs_buffer wanted = {0};
    struct cs_buffer present = {0};
    int error = list_attributes(from, &names);
    for (size_t at = 0; at < names.bytes && error == 0;) {
        const char *name = (const char *)names.data + at;
        at += strlen(name) + 1;
        error = read_attribute(from, name, &wanted);
        bool is_equal =
            read_attribute(to, name, &present) == 0 &&
            view_compare(view_of_buffer(&wanted), view_of_buffer(&present)) == 0;
        if (error == 0 && !is_equal &&
            fsetxattr(to, name, wanted.data, wanted.bytes, 0) != 0) {
            error = errno;
        }
    }
    buffer_fini(&names);
    buffer_fini(&wanted);
    buffer_fini(&present);
    return error;
}

/* Removes an ACL that `to` has inherited but `from` lacks, because it could admit more readers. */
static int remove_unwanted(int from, int to, const char *name)
{
    bool is_unwanted = has_attribute(to, name) && !has_attribute(from, name);
    return is_unwanted && fremovexattr(to, name) != 0 ? errno : 0;
}

/*
 * Appends an ACL entry in the kernel's xattr format. The rights are the low three bits of `mode`.
 */
static void append_entry(struct cs_buffer *acl, uint32_t tag, mode_t mode, uid_t user)
{
    store_u32(buffer_extend(acl, 4), tag | (mode & S_IRWXO) << 16);
    store_u32(buffer_extend(acl, 4), user);
}

/*
 * Only root can give a directory away. For other users, this keeps the former owner's access by an
 * ACL entry, if the file system has ACLs.
 */
static void admit_former_owner(int directory, const struct stat *former)
{
    struct cs_buffer old = {0};
    struct cs_buffer acl = {0};
    store_u32(buffer_extend(&acl, 4), POSIX_ACL_XATTR_VERSION);
    append_entry(&acl, ACL_USER_OBJ, S_IRWXO, 0);
    append_entry(&acl, ACL_USER, former->st_mode >> 6, former->st_uid);
    if (read_attribute(directory, ACCESS_ACL, &old) == 0 && old.bytes > ACL_HEAD_BYTES) {
        buffer_append(&acl, old.data + ACL_HEAD_BYTES, old.bytes - ACL_HEAD_BYTES);
    } else {
        append_entry(&acl, ACL_GROUP_OBJ, former->st_mode >> 3, 0);
        append_entry(&acl, ACL_MASK, former->st_mode >> 3, 0);
        append_entry(&acl, ACL_OTHER, former->st_mode, 0);
    }
    (void)fsetxattr(directory, ACCESS_ACL, acl.data, acl.bytes, 0);
    buffer_fini(&old);
    buffer_fini(&acl);
}

/*
 * Gives `to` the wanted group. If this user may not, it fails with EPERM, unless membership makes
 * no difference to a reader. The present group then stays, and wanted->st_mode gives it only the
 * rights of all other users.
 */
static int copy_group(int from, int to, mode_t file_mode, struct stat *wanted)
{
    mode_t mode = wanted->st_mode;
    if (fchmod(to, S_IRWXU) !=
        0) { // the new group must not get the rights of the old one
        return errno;
    }
    if (fchown(to, (uid_t)-1, wanted->st_gid) == 0) {
        return 0;
    }
    wanted->st_mode = (mode & ~(mode_t)(S_IRWXG | S_ISGID)) | (mode & S_IRWXO) << 3;
    bool is_needed =
        ((mode >> 3 ^ mode) & READ_AND_ENTER) != 0 ||
        (wanted->st_gid != 0 && ((file_mode >> 3 ^ file_mode) & S_IROTH) != 0) ||
        (mode & S_ISGID) != 0 || has_attribute(from, ACCESS_ACL);
    return is_needed ? EPERM : 0;
}

static bool has_mode(int directory, mode_t mode)
{
    struct stat status;
    return fstat(directory, &status) == 0 && (status.st_mode & MODE_BITS) == mode;
}

/* Fails with EPERM rather than change who can read the files. */
int permissions_copy(int from, int to, mode_t file_mode)
{
    struct stat wanted;
    struct stat present;
    if (fstat(from, &wanted) != 0 || fstat(to, &present) != 0) {
        return errno;
    }
    int error =
        present.st_gid != wanted.st_gid ? copy_group(from, to, file_mode, &wanted) : 0;
    error = error == 0 ? remove_unwanted(from, to, ACCESS_ACL) : error;
    error = error == 0 ? remove_unwanted(from, to, DEFAULT_ACL) : error;
    error = error == 0 ? copy_attributes(from, to) : error;
    if (error != 0) {
        return error;
    }
    if (present.st_uid != wanted.st_uid && fchown(to, wanted.st_uid, (gid_t)-1) != 0 &&
        wanted.st_uid != 0) {
        admit_former_owner(to, &wanted);
    }
    // Only root can fill and remove a directory that its owner may not write to.
    mode_t mode = (wanted.st_mode & MODE_BITS) | (geteuid() != 0 ? S_IRWXU : 0);
    // chmod() silently clears the setgid bit, unless the user is in the directory's group.
    if (!has_mode(to, mode) && fchmod(to, mode) != 0) {
        return errno;
    }
    return has_mode(to, mode) ? 0 : EPERM;
}

/* True if the owner, the group and the ACLs show no sign of a change by an administrator. */
bool permissions_are_inherited(int directory, int parent)
{
    struct stat own;
    struct stat above;
    bool has_acl =
        has_attribute(directory, ACCESS_ACL) || has_attribute(directory, DEFAULT_ACL);
    return fstat(directory, &own) == 0 && fstat(parent, &above) == 0 &&
           own.st_uid == above.st_uid && own.st_gid == above.st_gid &&
           has_acl == has_attribute(parent, DEFAULT_ACL);
}

/* Opens the parent of all versions to everybody, so that each version's own permissions decide. */
void permissions_admit_all(int directory)
{
    const mode_t mode = 0755;
    (void)fremovexattr(directory, ACCESS_ACL);
    if (!has_mode(directory, mode | S_ISGID)) {
        (void)fchmod(directory, mode);
    }
}
