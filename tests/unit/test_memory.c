/* How much memory the process may use, with a /proc and a /sys made for the test. */
#include "config/cgroup.h"

#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

enum { MACHINE_BYTES = 8000 * 1024 };

static char made[128][128]; // files and directories, in this order
static int made_count;

static int leave(void **state)
{
    while (made_count > 0) {
        made_count--;
        (void)remove(made[made_count]);
    }
    return scratch_leave(state);
}

/* Writes `text` to `path`, below the scratch directory, and makes the directories above it. */
static void put(const char *path, const char *text)
{
    for (const char *at = strchr(path, '/'); at != NULL; at = strchr(at + 1, '/')) {
        assert_true(made_count < (int)(sizeof made / sizeof made[0]) - 1);
        (void)snprintf(made[made_count], sizeof made[0], "%.*s", (int)(at - path), path);
        made_count += mkdir(made[made_count], 0700) == 0;
    }
    (void)snprintf(made[made_count++], sizeof made[0], "%s", path);
    scratch_write(path, text);
}

static void a_machine_without_limits_counts_whole(void **state)
{
    (void)state;
    assert_int_equal(cgroup_memory_bytes("nothing"), 0);
    put("plain/proc/meminfo", "MemTotal:        8000 kB\nMemFree:  1 kB\n");
    assert_int_equal(cgroup_memory_bytes("plain"), MACHINE_BYTES);
    put("plain/proc/self/cgroup", "0::/a/b\n");
    put("plain/sys/fs/cgroup/a/b/memory.max", "max\n");
    assert_int_equal(cgroup_memory_bytes("plain"), MACHINE_BYTES);
}

static void the_smallest_limit_on_the_way_up_holds(void **state)
{
    (void)state;
    put("v2/proc/meminfo", "MemTotal: 8000 kB\n");
    put("v2/proc/self/cgroup", "0::/a/b\n");
    put("v2/sys/fs/cgroup/a/b/memory.max", "5000\n");
    assert_int_equal(cgroup_memory_bytes("v2"), 5000);
    put("v2/sys/fs/cgroup/a/memory.max", "4000\n");
    assert_int_equal(cgroup_memory_bytes("v2"), 4000);
    put("v2/sys/fs/cgroup/a/memory.max", "9000000000\n"); // more than there is
    put("v2/sys/fs/cgroup/a/b/memory.max", "9000000000\n");
    assert_int_equal(cgroup_memory_bytes("v2"), MACHINE_BYTES);
}

static void version_one_and_containers_are_understood(void **state)
{
    (void)state;
    put("v1/proc/meminfo", "MemTotal: 8000 kB\n");
    put("v1/proc/self/cgroup", "9:name=systemd:/x\n5:cpu,memory:/docker/1\n"
                               "4:xmemory,memory2:/other\n0::/\n");
    put("v1/sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1\n");
    put("v1/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    assert_int_equal(cgroup_memory_bytes("v1"), MACHINE_BYTES);
    // Inside a container its own limit stands at the top, whatever its path says.
    put("v1/sys/fs/cgroup/memory/memory.limit_in_bytes", "7000\n");
    assert_int_equal(cgroup_memory_bytes("v1"), 7000);
    put("v1/sys/fs/cgroup/memory/docker/1/memory.limit_in_bytes", "6000\n");
    assert_int_equal(cgroup_memory_bytes("v1"), 6000);
}

static void a_limit_that_only_throttles_counts(void **state)
{
    (void)state;
    put("high/proc/self/cgroup", "0::/a\n");
    put("high/sys/fs/cgroup/a/memory.max", "5000\n");
    put("high/sys/fs/cgroup/a/memory.low", "1000\n");
    put("high/sys/fs/cgroup/memory.high", "4000\n");
    assert_int_equal(cgroup_memory_bytes("high"), 4000);
}

static void version_one_reports_the_limit_of_hidden_ancestors(void **state)
{
    (void)state;
    put("pod/proc/self/cgroup", "5:memory:/\n");
    put("pod/sys/fs/cgroup/memory/memory.soft_limit_in_bytes", "1000\n");
    put("pod/sys/fs/cgroup/memory/memory.memsw.limit_in_bytes", "5000\n");
    assert_int_equal(cgroup_memory_bytes("pod"), 5000);
    put("pod/sys/fs/cgroup/memory/memory.stat",
        "cache 7\nhierarchical_memory_limit 3000\n");
    assert_int_equal(cgroup_memory_bytes("pod"), 3000);
}

static void hierarchies_are_found_wherever_they_are_mounted(void **state)
{
    (void)state;
    put("m/proc/self/cgroup", "5:memory:/box1/unit\n0::/a\n");
    put("m/proc/self/mountinfo", "1 0 0:1 / /unified rw shared:1 - cgroup2 none rw\n"
                                 "2 0 0:2 /box1 /own rw - cgroup none rw,memory\n"
                                 "3 0 0:2 /box /other rw - cgroup none rw,memory\n");
    put("m/other/memory.limit_in_bytes", "1000\n");
    put("m/unified/a/memory.max", "5000\n");
    assert_int_equal(cgroup_memory_bytes("m"), 5000);
    put("m/own/unit/memory.limit_in_bytes", "4000\n");
    assert_int_equal(cgroup_memory_bytes("m"), 4000);
}

static void the_smallest_cpu_limit_is_rounded_up(void **state)
{
    (void)state;
    put("c/proc/self/cgroup", "3:cpu,cpuacct:/\n0::/a\n");
    put("c/sys/fs/cgroup/a/cpu.max", "max 100000\n");
    put("c/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
    put("c/sys/fs/cgroup/cpu/cpu.cfs_period_us", "50000\n");
    assert_int_equal(cgroup_count_cores("c"), UINT64_MAX);
    put("c/sys/fs/cgroup/cpu.max", "550000 100000\n");
    assert_int_equal(cgroup_count_cores("c"), 6);
    put("c/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "200000\n");
    assert_int_equal(cgroup_count_cores("c"), 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_smallest_cpu_limit_is_rounded_up),
        cmocka_unit_test(a_machine_without_limits_counts_whole),
        cmocka_unit_test(the_smallest_limit_on_the_way_up_holds),
        cmocka_unit_test(version_one_and_containers_are_understood),
        cmocka_unit_test(a_limit_that_only_throttles_counts),
        cmocka_unit_test(version_one_reports_the_limit_of_hidden_ancestors),
        cmocka_unit_test(hierarchies_are_found_wherever_they_are_mounted),
    };
    return cmocka_run_group_tests(tests, scratch_enter, leave);
}
