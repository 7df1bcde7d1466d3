/*
 * commands.c - the table of commands: their names, help, options and functions.
 */
#include "cli/commands.h"

#include "cli/remote/remote.h"

#include <string.h>

// The commands that protocol/api/ops.h describes.
// clang-format off
#define COLUMN_CLI(command, arguments, summary, sample, text)                            \
    .name = (command), .about = (summary), .example = (sample), .notes = (text),         \
    .usage = "usage: consens " command " " arguments " [OPTIONS]\n"
#define X(NAME, name, number, level, kind, right, takes, returns, state, http, library,  \
          cli)                                                                           \
    {.operation = (number), .key_argument = 1, .run_client = cli_run_operation,          \
     COLUMN_##cli},

static const struct cli_command COMMANDS[] = {
    {.name = "server",
     .about = "run a node",
     .example = "--data ./consens-data",
     .usage =
      "usage: consens server [OPTIONS]\n"
      "\n",
     .notes =
      "Each setting has a variable, such as CONSENS_SECRET or CONSENS_LOG_LEVEL.\n"
      "Without a file, variables also describe the cluster:\n"
      "  CONSENS_NODES   the founders: kv-0.kv,kv-1.kv,kv-2.kv. The first label is the\n"
      "                  name, and the host name selects this node\n"
      "Or, on one machine:\n"
      "  PORT       HTTP port. Default: 3000. If set, data is in ./consens-data-PORT\n"
      "  CLUSTER    the other nodes: http://localhost:4000,http://localhost:5000\n"
      "  JOIN       a URL, or true: the same as --join\n"
      "\n"
      "On SIGTERM or SIGINT the node transfers leadership and stops. A second signal\n"
      "stops it immediately.\n",
     .options = cli_server_options,
     .run = cli_run_server},
    {.name = "etcd",
     .about = "run a node from the settings of etcd",
     .example = "--name n1 --data-dir n1.etcd",
     .usage =
      "usage: consens etcd [FLAGS]\n"
      "\n"
      "Takes the flags of etcd 3.4 to 3.7, their ETCD_* variables, or the YAML file of\n"
      "config-file. The program does the same if it is installed under the name etcd;\n"
      "\"etcd consens COMMAND\" then runs its other commands. See as-etcd.md.\n"
      "\n",
     .run = cli_run_etcd},
    {.name = "init",
     .about = "write the files of a new secure cluster",
     .example = "10.0.0.1 10.0.0.2 10.0.0.3",
     .usage =
      "usage: consens init HOST[:PORT]... [--data DIR] [--etcd]\n"
      "       consens init --secret FILE [--ca FILE] [--bootstrap DIR]\n"
      "\n"
      "Writes consens.cfg, secret and ca.pem into the current directory, for nodes\n"
      "n1, n2, ... on these hosts, and prints the next commands. PORT is the HTTPS\n"
      "port (default 3000); the peer port is 10000 higher, the client port 20000.\n"
      "It never overwrites a file.\n"
      "\n"
      "Without hosts, it provides the files for nodes that variables describe, and may\n"
      "be repeated.\n"
      "\n",
     .options = cli_init_options,
     .run = cli_run_init},
    {.name = "bootstrap",
     .about = "found a cluster once: empty, from a backup, or from a survivor",
     .example = "--config consens.cfg",
     .usage =
      "usage: consens bootstrap [OPTIONS]\n"
      "       consens bootstrap --from BACKUP [OPTIONS]\n"
      "       consens bootstrap --from-node NAME [--give-up NAMES] [OPTIONS]\n"
      "\n"
      "A node with a secret or insecure never founds a cluster by itself. Start all\n"
      "nodes, and run this once, on any machine that reaches their client ports. It\n"
      "returns when the cluster serves. It never replaces a cluster's data, and is\n"
      "safe to repeat or to interrupt. Keep it out of scripts that run at each start:\n"
      "after the loss of all volumes, they would found an empty cluster.\n"
      "\n",
     .notes =
      "Exit codes: 3 the nodes refuse; 4 nothing was changed within --wait; 5 the order\n"
      "was given, but the cluster does not serve yet; 6 access denied; 65 the backup\n"
      "is damaged.\n",
     .options = cli_bootstrap_options,
     .run = cli_run_bootstrap},
    {.name = "ca",
     .about = "print the CA file that clients need",
     .example = "--config consens.cfg >ca.pem",
     .usage =
      "usage: consens ca [--config FILE] [--secret FILE] >ca.pem\n"
      "\n",
     .notes =
      "Prints the CA certificate and the server key of each line of the cluster's\n"
      "secret. They are public. No node needs to be running.\n",
     .options = cli_ca_options,
     .run = cli_run_ca},
    {.name = "dev",
     .about = "run a local cluster, optionally with injected faults",
     .example = "3",
     .usage =
      "usage: consens dev [N] [OPTIONS]\n"
      "\n"
      "Runs N nodes (1 to 7, default 3) on this machine until Ctrl-C. n1 serves HTTP\n"
      "on port 3000, n2 on 4000, and so on. The data and the members survive a restart.\n"
      "\n"
      "While it runs, it reads these commands from stdin:\n"
      "  add [replica]       start a further node, which joins the cluster\n"
      "  rm NAME             remove a node; likewise promote NAME, demote NAME and ls\n"
      "\n",
     .notes =
      "The nodes use DIR/consens.cfg. Pass that file to \"consens server\" to restart\n"
      "a node that you have killed.\n\n"
      "For tests: consens dev 1 --port 0 --durability none. With --port 0 and no\n"
      "--data, the data is temporary, and the nodes stop with the parent process.\n",
     .options = cli_dev_options,
     .run = cli_run_dev},
    CLI_OPS(X)
    {.name = "ls",
     .about = "list keys by prefix",
     .example = "app/",
     .usage = "usage: consens ls [PREFIX] [OPTIONS]\n",
     .notes =
      "Prints the keys that begin with PREFIX, or all keys, one per line in byte\n"
      "order. With --json, each line is an object with the value, revisions, TTL and\n"
      "owner. All keys are from one revision. --wait blocks until there is a key.\n"
      "A key with a line break would reach a program as two, so ls then fails. This\n"
      "works with spaces, quotes and line breaks:\n"
      "  consens ls -0 app/ | xargs -0 -r -n1 consens get --\n"
      "\n"
      "-l prints KEY, TTL, REVISION and VALUE. TTL is the one that was set, or else\n"
      "owner or lease if the key ends with one, or -. REVISION is the key's own. A\n"
      "terminal gets a table with long values cut. A pipe gets whole values, tabs\n"
      "between the fields, and the escapes of printf %b: \\n, \\t, \\\\ and \\xNN.\n",
     .operation = OP_LIST,
     .options = cli_list_options,
     .key_argument = 1,
     .run_client = cli_run_list},
    {.name = "watch",
     .about = "print changes to keys, or run a command for each",
     .example = "app/",
     .usage = "usage: consens watch [PREFIX] [OPTIONS] [-- COMMAND [ARGUMENT...]]\n",
     .notes =
      "Each line has the revision to resume from with --since, the event (put,\n"
      "deleted, expired, or owner: deleted with its lease), the key and the value.\n"
      "printf %b decodes both. With --json, the lines are those of GET /PREFIX?watch.\n"
      "\n"
      "COMMAND runs for one change at a time, with the value on stdin and with\n"
      "CONSENS_KEY, CONSENS_REASON, CONSENS_WRITER, CONSENS_REVISION and CONSENS_SINCE\n"
      "(the revision to resume from) in its environment. With --latest, a slow COMMAND\n"
      "skips intermediate values. Signals are forwarded to it.\n"
      "A COMMAND that fails is reported on stderr and not repeated; sync repeats it.\n",
     .operation = OP_WATCH,
     .takes_job = true,
     .key_argument = 1,
     .run_client = cli_run_watch},
    {.name = "apply",
     .about = "make a prefix equal to a directory, or to another prefix",
     .example = "app/ ./conf",
     .usage = "usage: consens apply PREFIX DIR [OPTIONS]\n"
              "       consens apply PREFIX --from SOURCE [OPTIONS]\n",
     .notes =
      "Each file becomes a key, and other keys are deleted, in one transaction. Without\n"
      "--yes it only lists the differences, and ends with the command that writes them\n"
      "if the prefix is still unchanged. Keys with a TTL, an owner or a lease are left\n"
      "alone. It leaves out what git ignores, and follows the symbolic links that stay\n"
      "inside DIR. See apply.md.\n"
      "\n"
      "Exit codes: 0 written or previewed; 1 a difference, with --exit-code; 2 invalid\n"
      "input, or --force or --split is needed; 3 something has changed meanwhile, or a\n"
      "key would be skipped; 4 not applied; 5 outcome unknown; 6 access denied.\n",
     .takes = TAKES_NAMED_REVISION | TAKES_GUARD | TAKES_SCOPE,
     .options = cli_apply_options,
     .key_argument = 1,
     .run_client = cli_run_apply},
    {.name = "sync",
     .about = "keep a directory equal to a prefix, and run a reload",
     .example = "app/ ./conf -- nginx -s reload",
     .usage = "usage: consens sync PREFIX DIR [OPTIONS] [-- RELOAD [ARGUMENT...]]\n",
     .notes =
      "Each key becomes a file: with the prefix app/, app/tls/key.pem is\n"
      "DIR/tls/key.pem. DIR must be missing or empty at first. Its names are links\n"
      "through DIR/..data, which is switched atomically to each new revision. Files\n"
      "that others add stay, and so does a local edit until its key changes. RELOAD\n"
      "runs once for each change of the keys, and again if it fails. DIR keeps its\n"
      "files while the prefix is empty or unreadable, or a key cannot be a file.\n"
      "\n"
      "Exit codes: 73 DIR has other files or is in use. With --once also: that of\n"
      "RELOAD or the check; 1 the prefix has no keys; 3 a key cannot be a file; 4 no\n"
      "node responded; 6 access denied; 74 the files cannot be written.\n",
     .options = cli_sync_options,
     .takes = TAKES_SCOPE,
     .takes_job = true,
     .has_no_output = true,
     .key_argument = 1,
     .run_client = cli_run_sync},
    {.name = "env",
     .about = "run a program with a prefix as its environment",
     .example = "app/ --upcase -- printenv COLOR",
     .usage = "usage: consens env PREFIX [OPTIONS] -- PROGRAM [ARGUMENT...]\n",
     .notes =
      "Each key becomes a variable, with _ for each of / - and . in its name: with\n"
      "the prefix app/, app/DB/HOST is DB_HOST. Values are passed unchanged. PROGRAM\n"
      "starts once the prefix has keys, and signals are forwarded to it.\n"
      "\n"
      "Exit codes: that of PROGRAM; 3 a key cannot be a variable; 126, 127 PROGRAM\n"
      "cannot be run. With --wait also: 1 the prefix has no keys; 4 no node responded;\n"
      "6 access denied.\n",
     .options = cli_env_options,
     .takes = TAKES_SCOPE,
     .takes_job = true,
     .has_no_output = true,
     .key_argument = 1,
     .run_client = cli_run_env},
    {.name = "txn",
     .about = "run a transaction",
     .example = "<<<'{\"then\": [[\"put\", \"a\", \"1\"], [\"delete\", \"b\"]]}'",
     .usage = "usage: consens txn [FILE] [OPTIONS]\n",
     .notes =
      "Reads a transaction from FILE or stdin, in the format of POST /-/txn:\n"
      "  {\"if\": [[\"absent\", \"a\"], [\"revision\", \"b\", \"=\", 41]],\n"
      "   \"then\": [[\"put\", \"a\", \"1\", {\"ttl_ms\": 5000}], [\"delete\", \"b\"]],\n"
      "   \"else\": [[\"get\", \"b\"], [\"list\", \"jobs/\", {\"limit\": 1}]]}\n"
      "Applies it atomically and prints one line per operation. If \"else\" ran, that\n"
      "is reported on stderr, or as \"branch\" with --json. printf %b decodes the\n"
      "values. Exit codes: see put.\n",
     .operation = OP_TXN,
     .run_client = cli_run_txn},
    {.name = "edit",
     .about = "edit the value of a key in an editor",
     .example = "app/color",
     .usage = "usage: consens edit KEY [OPTIONS]\n",
     .notes =
      "Opens the value in VISUAL, EDITOR or vi, and writes it back with a\n"
      "compare-and-swap. If the key has changed in the meantime, the exit code is 3\n"
      "and the error names the file that holds your text.\n",
     .takes = TAKES_GUARD,
     .options = cli_edit_options,
     .key_argument = 1,
     .run_client = cli_run_edit},
    {.name = "lock",
     .about = "run a command while holding a distributed lock",
     .example = "locks/deploy -- ./deploy.sh",
     .usage = "usage: consens lock NAME [OPTIONS] -- COMMAND [ARGUMENT...]\n",
     .notes =
      "The lock is the key NAME, which is renewed while COMMAND runs. If renewal\n"
      "fails or a signal ends COMMAND, all its processes are terminated before the\n"
      "lock is released or expires. Only the fencing token protects against a paused\n"
      "machine: COMMAND receives it in CONSENS_FENCE, and its consens writes fail\n"
      "once the lock is lost. Over HTTP, send the token in the header Consens-Fence.\n"
      "COMMAND inherits the endpoints, the CA file and the access token.\n"
      "NAME owns the key NAME/.consens-lock, for which \"etcdctl lock\" waits.\n"
      "Other clients cannot change or delete the lock; see the help of del.\n"
      "\n"
      "--every records a success in NAME.last; after a failure, the next machine runs\n"
      "COMMAND. Give it the period of the scheduler. With --holders, a command with\n"
"another N or TTL waits until all holders have ended.\n"
      "\n"
      "Exit codes: that of COMMAND; 3 the lock is held by another process or was\n"
      "lost; 4 no node responded; 5 it is unknown whether the lock was acquired, and\n"
      "COMMAND has not run; 6 access denied; 126, 127 COMMAND cannot be run.\n",
     .options = cli_lock_options,
     .takes_job = true,
     .key_argument = 1,
     .run_client = cli_run_lock},
    {.name = "history",
     .about = "list the changes of a key or a prefix, with their times",
     .example = "app/color",
     .usage = "usage: consens history KEY [OPTIONS]\n"
              "       consens history --prefix PREFIX [--since TIME] [OPTIONS]\n",
     .notes =
      "Prints the changes in the node's history, newest first: the revision, the time,\n"
      "the event and the value. The time is \"unknown\" if no node has recorded it.\n"
      "With --prefix, each line is one revision, with its keys instead of a value. On a\n"
      "terminal, the commands that go back follow.\n",
     .options = cli_history_options,
     .key_argument = 1,
     .run_client = cli_run_history},
    {.name = "erase",
     .about = "erase the old values of a key from all nodes",
     .example = "app/color",
     .usage = "usage: consens erase KEY [OPTIONS]\n",
     .notes =
      "Needs the right admin, and cannot be undone. The current value stays, so delete\n"
      "or replace the key first. Earlier backups still hold the values.\n",
     .key_argument = 1,
     .run_client = cli_run_erase},
    {.name = "export",
     .about = "export keys as JSON lines",
     .example = "app/ >app.jsonl",
     .usage = "usage: consens export [PREFIX] [OPTIONS] >FILE\n",
     .notes =
      "Writes all keys, or those that begin with PREFIX, with their values, TTLs and\n"
      "owners. All keys are from one revision, or the export fails. Keys with a lease\n"
      "of etcd's API have its ID, which import can keep.\n",
     .takes = TAKES_PAST | TAKES_END,
     .options = cli_export_options,
     .key_argument = 1,
     .run_client = cli_run_export},
    {.name = "import",
     .about = "import keys from consens, etcd or Consul",
     .example = "app.jsonl",
     .usage = "usage: consens import [FILE] [OPTIONS]\n",
     .notes =
      "Reads JSON from FILE or stdin: the output of consens export, etcdctl get -w\n"
      "json or consul kv export, or of GET /PREFIX/ if that was requested as JSON\n"
      "(Accept: application/json), which gives one page of keys. By default it\n"
      "overwrites keys, and TTLs restart.\n"
      "It checks the whole file first, and writes nothing if a line is invalid, the\n"
      "file is incomplete, or a field would be lost. Consul's locks are left out.\n"
      "Keys whose owner is missing are skipped (exit code 3).\n"
      "It writes batches, each with its own revision. If one fails, it reports the\n"
      "line and how many keys it wrote, and is safe to repeat.\n",
     .takes = TAKES_GUARD,
     .options = cli_import_options,
     .run_client = cli_run_import},
    {.name = "rollback",
     .about = "make a prefix what it was earlier",
     .example = "app/ --revision 1",
     .usage =
      "usage: consens rollback PREFIX --at TIME|--revision N|--from BACKUP [OPTIONS]\n",
     .notes =
      "Changed keys get their old values, deleted keys return, and later keys are\n"
      "deleted. Without --yes it only shows the difference, and ends with the command\n"
      "that writes exactly that. A key with a TTL returns with the time that it had\n"
      "left. It skips and lists keys that have changed since the preview, have a TTL\n"
      "or a lease now, would have expired, lack their owner or lease, or own keys\n"
      "that stay (exit code 3). A large change takes several transactions; to\n"
      "continue it, repeat the command. A state without keys needs --force.\n",
     .takes = TAKES_PAST | TAKES_END | TAKES_GUARD | TAKES_SCOPE | TAKES_UNDO |
              TAKES_UNDOABLE,
     .options = cli_rollback_options,
     .key_argument = 1,
     .run_client = cli_run_rollback},
    {.name = "undo",
     .about = "revert the write of one revision",
     .example = "1 app/",
     .usage = "usage: consens undo REVISION [PREFIX] [OPTIONS]\n",
     .notes =
      "Gives the keys that REVISION wrote or deleted their previous state, and skips\n"
      "those that have changed since. Without --yes it only shows the difference.\n"
      "PREFIX limits it to some keys, and FIRST-LAST reverts several revisions. In\n"
      "other respects it works like rollback.\n",
     .takes = TAKES_END | TAKES_GUARD | TAKES_SCOPE | TAKES_UNDO | TAKES_UNDOABLE,
     .options = cli_undo_options,
     .key_argument = 2,
     .run_client = cli_run_undo},
    {.name = "status",
     .about = "show the status of a node",
     .example = "--endpoints http://localhost:3000",
     .usage = "usage: consens status [OPTIONS]\n",
     .notes =
      "Shows the status of the first endpoint that responds. A terminal gets one\n"
      "screen: the cluster's health in a sentence, the members and the warnings. The\n"
      "exit code is 0 whenever a node responds, even if the cluster is unhealthy.\n",
     .operation = OP_STATUS,
     .options = cli_status_options,
     .run_client = cli_run_status},
    {.name = "top",
     .about = "show which callers load the cluster",
     .example = "--config consens.cfg",
     .usage = "usage: consens top [OPTIONS]\n",
     .notes =
      "Lists the 100 heaviest callers of all nodes, by user and address: live on a\n"
      "terminal until you press q, and once otherwise. Rates are means over 5 to 10 s.\n"
      "It needs an administrator. ETCDCTL_ENDPOINTS applies too.\n"
      "\n"
      "  REQUESTS/S   requests\n"
      "  REFUSED/S    refused or failed requests, except at a port's own limits, as on\n"
      "               streams and long polls: see consens_limit_refusals_total\n"
      "  WORK         a rough estimate of the work on keys, in percent of one core\n"
      "  DATA/S       keys and values in both directions, with watch events\n"
      "  WATCHES      open watches; a waiting Lock or Campaign of etcd's API has two\n"
      "  WAITING      other requests in progress, with long polls and logins\n"
      "  CONNECTIONS  connections; MEMORY is theirs, with streams and watches\n"
      "  COSTLIEST    the operation and the key of the costliest request\n"
      "\n"
      "A narrow terminal omits columns, first those of zeros. A pipe gets them all,\n"
      "with shorter titles: consens top | cat\n",
     .operation = OP_CALLERS,
     .run_client = cli_run_top},
    {.name = "brake",
     .about = "limit the request rate of a caller for a time",
     .example = "10.0.0.7 100 --for 10m",
     .usage = "usage: consens brake CALLER RATE --for TIME [OPTIONS]\n"
              "       consens brake CALLER off [OPTIONS]\n",
     .notes =
      "CALLER is USER, ADDRESS or USER@ADDRESS, as \"consens top\" shows it. Each node\n"
      "admits RATE of its requests a second, and refuses the rest with 429. Renewals\n"
      "pass, and open watches go on. A node forgets its brakes when it restarts.\n"
      "It needs an administrator. ETCDCTL_ENDPOINTS applies too.\n"
      "\n"
      "Exit codes: 0 all nodes have the change, 5 the named ones were not reached.\n",
     .options = cli_brake_options,
     .run_client = cli_run_brake},
    {.name = "ready",
     .about = "check whether a node can serve requests",
     .example = "--wait 30s",
     .usage =
      "usage: consens ready [--endpoints LIST] [--wait TIME]\n"
      "\n"
      "Asks /-/ready of the node that \"consens server\" would run with this\n"
      "environment and these options. It needs no token. A hung node gets 3 s.\n"
      "\n",
     .notes =
      "Exit codes: 0 ready, 1 anything else, with the reason on stderr.\n",
     .options = cli_ready_options,
     .run = cli_run_ready},
    {.name = "member",
     .about = "list, remove, promote or demote the members of the cluster",
     .example = "ls",
     .usage =
      "usage: consens member ls [OPTIONS]\n"
      "       consens member rm|promote|demote NAME [OPTIONS]\n"
      "       consens member keep NAME... [--remove] [--promote] [OPTIONS]\n",
     .notes =
      "ls shows the cluster as seen by the first endpoint that responds. A learner has\n"
      "no vote yet, and a replica has none. LAG counts the committed slots of the log\n"
      "that a member lacks. URL is its address for clients. \"-\" means unknown.\n"
      "A pipe gets the fields of --json: ADDRESS is the peer port, DURABLE and DECIDED\n"
      "are the last stored and committed slot, BEHIND is the lag, and UNHEARD counts\n"
      "the milliseconds of silence.\n"
      "\n"
      "rm removes a member, which then exits. promote gives a member a vote, and demote\n"
      "makes it a replica. They need the right admin, and may be repeated. A change\n"
      "that could stop the cluster is refused. To add a member, see\n"
      "\"consens help server\".\n"
      "\n"
      "keep may be repeated or interrupted. If a NAME is no member, it takes no vote\n"
      "and removes nobody.\n"
      "\n"
      "Exit codes: 0 done (rm: or NAME is not a member), 1 no such member, 3 refused,\n"
      "4 nothing was changed, 5 the change may still happen.\n",
     .subcommands = "ls rm promote demote keep ",
     .options = cli_member_options,
     .run_client = cli_run_member},
    {.name = "leader",
     .about = "transfer leadership to a node",
     .example = "n2",
     .usage = "usage: consens leader NAME [OPTIONS]\n",
     .notes =
      "Returns once NAME is the leader. Requests are served during the transfer.\n"
      "\n"
      "Exit codes: 0 NAME is the leader, 2 no such node, 3 NAME is unreachable,\n"
      "4 nothing was changed, 5 NAME has not taken over in time.\n",
     .operation = OP_LEADER,
     .run_client = cli_run_leader},
    {.name = "token",
     .about = "add, change, list or revoke the tokens of a secure cluster",
     .example = "add web --write app/ --config consens.cfg >web.token",
     .usage =
      "usage: consens token add NAME [--read PREFIX]... [--write PREFIX]...\n"
      "                         [--monitor] [--admin] [--https-only] [--delegate]\n"
      "                         [--ttl TIME] [--quota SIZE] [--from FILE [--replace]]\n"
      "       consens token set NAME [RIGHTS] [--ttl TIME] [--quota SIZE]\n"
      "                         [--delegate | --no-delegate] [OPTIONS]\n"
      "       consens token new [--ca FILE]\n"
      "       consens token ls [-l] [OPTIONS]\n"
      "       consens token rm NAME [OPTIONS]\n"
      "       consens token confirm NAME... | --all [OPTIONS]\n"
      "       consens token root [--config FILE] [--secret FILE]\n",
     .notes =
      "set changes a token, and keeps its secret. rm revokes it and its children on all\n"
      "nodes, and ends their watches and waits. confirm lets users in again that a\n"
      "restore has suspended. These, add and ls need the secret of --config, a token\n"
      "with --admin, or for the names PARENT/CHILD that parent with --delegate.\n"
      "root prints the root token, and needs no running node. new prints a random\n"
      "token for --from, and needs neither a node nor settings.\n"
      "\n"
      "Exit codes: 0 success, 1 no such name, 3 the name exists, 6 access denied.\n",
     .subcommands = "add set ls rm confirm root new ",
     .takes = TAKES_SCOPE,
     .options = cli_token_options,
     .run_client = cli_run_token},
    {.name = "whoami",
     .about = "show the name and the rights of the token in use",
     .example = "--token-file web.token",
     .usage = "usage: consens whoami [-l] [OPTIONS]\n",
     .notes =
      "The exit code is 6 if the cluster does not accept the token.\n",
     .operation = OP_WHOAMI,
     .options = cli_whoami_options,
     .run_client = cli_run_whoami},
    {.name = "snapshot",
     .about = "save, verify, restore or convert a backup",
     .example = "save backup.snap",
     .usage =
      "usage: consens snapshot save FILE [--endpoints LIST] [--config FILE]\n"
      "                                  [--token-file FILE] [--ca FILE] [--user NAME]\n"
      "                                  [--secret FILE] [--local] [--timeout TIME]\n"
      "       consens snapshot save DIR --keep N [OPTION...]\n"
      "       consens snapshot verify FILE [--json] [--config FILE] [--secret FILE]\n"
      "                                    [--skip-hash-check]\n"
      "       consens snapshot restore FILE [--config FILE] [--node NAME]\n"
      "                                     [--http HOST:PORT] [--data DIR]\n"
      "                                     [--word WORD] [--bump-revision N]\n"
      "                                     [--secret FILE] [--skip-hash-check]\n"
      "                                     [--data-dir DIR]\n"
      "       consens snapshot convert BACKUP FILE\n"
      "\n"
      "save writes a consistent backup to FILE while the cluster keeps serving. It\n"
      "includes every write acknowledged before the command began. Nodes that hang or\n"
      "lack a quorum are skipped. An existing FILE is replaced only by a complete,\n"
      "verified backup. FILE may be a symbolic link, a pipe, or - for stdout.\n"
      "  --keep N            write a file named by UTC time into DIR, then delete the\n"
      "                      oldest such backups of this cluster beyond N\n"
      "  --keep-days N       likewise, but keep the first of today and of N more days\n"
      "  --keep-hours N      with --keep-days: also keep one an hour for N hours\n"
      "  --keep-nonempty     the default: spare the newest backup that has keys\n"
      "  --leave-space       fail unless the disk keeps room for a node. Hourly\n"
      "                      backups go first\n"
      "  --then COMMAND      run a shell command on the verified file, such as\n"
      "                      'cp \"$CONSENS_BACKUP\" /mnt'. If it fails, delete nothing\n"
      "                      and exit with 74\n"
      "  --local             without a quorum: save the node with the highest\n"
      "                      revision, which may lack acknowledged writes\n"
      "  --timeout TIME      how long to wait for each response. Default: 5s\n"
      "\"consens help connection\" explains the options for credentials, and --cacert,\n"
      "--cert, --key and --insecure-skip-tls-verify.\n"
      "\n"
      "verify checks FILE, and reports its contents and whether damage is repairable.\n"
      "verify and restore also read the snapshots of etcd 3.4 to 3.7. They list what\n"
      "is not carried over, and what does not fit the settings of --config.\n"
      "  --skip-hash-check   accept etcd's member/snap/db, which has no hash and may\n"
      "                      lack acknowledged writes\n"
      "\n"
      "restore prepares a node's data directory for a new cluster. Run it for every\n"
      "node with the same FILE. The cluster forms once all nodes have connected; a\n"
      "restored node never joins an existing cluster. It takes --config,\n"
      "--node, --http, --data, --secret and:\n"
      "  --data-dir DIR      the data-dir of a node that starts as etcd\n"
      "  --word WORD         cluster token: only nodes with the same WORD connect\n"
      "  --bump-revision N   raise the revision by exactly N, the same on all nodes.\n"
      "                      Default: continue at a number from the clock\n"
      "\n"
      "convert writes BACKUP to FILE as a snapshot of etcd, and needs no running node.\n"
      "etcd restores its keys, revisions and leases, and consens restores all of it.\n"
      "\n"
      "Exit codes: 0 success, 2 usage error, 3 FILE does not fit the settings, 4 no\n"
      "node responded, 6 access denied, 65 FILE is damaged, 73 the data directory is\n"
      "not empty or unusable, 74 a file cannot be written.\n",
     .subcommands = "save verify restore convert ",
     .options = cli_snapshot_options,
     .run = cli_run_snapshot},
    {.name = "recover",
     .about = "rescue a stopped node's data when the majority is lost",
     .example = "rescued.snap --data ./consens-data",
     .usage =
      "usage: consens recover FILE [--config FILE] [--node NAME] [--data DIR]\n"
      "                            [--http HOST:PORT] [--secret FILE] [--partial]\n"
      "                            [--data-dir DIR] [--json]\n"
      "       consens recover --force [the same options]\n"
      "       consens recover --newest FILE... [--json]\n"
      "\n"
      "Reads the data directory of a stopped node, which keeps its data, and writes a\n"
      "backup that includes its entire log to FILE (- for stdout). Reports which\n"
      "writes may be lost, how to choose among several nodes, and how to restore.\n"
      "\n",
     .notes =
      "Exit codes: 0 success, 2 usage error, 65 the directory is damaged, 73 it is\n"
      "missing, empty or in use, 74 FILE or the directory cannot be written.\n"
      "With --newest: 3 the files do not decide, 65 a backup is damaged.\n",
     .options = cli_recover_options,
     .run = cli_run_recover},
    {.name = "config",
     .about = "check a configuration file, or show the effective settings",
     .example = "check consens.cfg",
     .usage =
      "usage: consens config check [FILE]\n"
      "       consens config show [--config FILE] [--node NAME]\n"
      "\n"
      "check validates the file for every node that it lists, and the secret and\n"
      "certificates that it names. Both commands include the variables.\n"
      "show prints every setting with its value, in the format of the file.\n",
     .subcommands = "check show ",
     .options = cli_config_options,
     .run = cli_run_config},
    {.name = "version",
     .about = "print the version",
     .example = "--json",
     .usage = "usage: consens version [--json]\n",
     .options = cli_version_options,
     .run = cli_run_version},
    {.name = "completion",
     .about = "print a shell completion script",
     .example = "bash >consens.bash",
     .usage =
      "usage: consens completion bash|zsh|fish\n"
      "\n"
      "  source <(consens completion bash)    # ~/.bashrc\n"
      "  source <(consens completion zsh)     # ~/.zshrc, after compinit\n"
      "  consens completion fish | source     # ~/.config/fish/config.fish\n"
      "\n"
      "Run the line to enable completion now, or add it to the file for every new\n"
      "shell. make install installs the scripts for all users.\n"
      "\n"
      "Tab also completes keys, up to the next /. It asks the cluster that the line and\n"
      "the environment select, for at most a second, and offers about 200 names.\n"
      "Bash hides assignments before the command, so export such variables.\n",
     .subcommands = "bash zsh fish ",
     .run = cli_run_completion},
    {.name = "help",
     .about = "show the help of a command",
     .example = "put",
     .usage = "usage: consens help [COMMAND|connection]\n",
     .subcommands = "connection ",
     .takes_command = true,
     .run = cli_run_help},
};
// clang-format on

enum { COMMAND_COUNT = sizeof COMMANDS / sizeof COMMANDS[0] };

size_t cli_command_count(void)
{
    return COMMAND_COUNT;
}

const struct cli_command *cli_command_at(size_t index)
{
    return &COMMANDS[index];
}

const struct cli_command *cli_find_command(const char *name)
{
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        if (strcmp(COMMANDS[i].name, name) == 0) {
            return &COMMANDS[i];
        }
    }
    return nullptr;
}
