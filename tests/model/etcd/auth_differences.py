"""The differences that auth.py allows, each with its reason. Nothing is skipped: where etcd omits a check that consens makes,
etcd is asked for that very right, by a request without effect."""
from etcd3.etcdrpc import rpc_pb2 as pb

from drawing import list_writes
from run import TTL_SLACK_S


def their_token(trial, method, login):
    if trial.release < (3, 5) and (method == "Authenticate" or not trial.drawer.is_enabled):
        return None  # later releases ignore the token there
    # A new password or a deletion ends all logins of that user. etcd means to do so, but ends only one of them.
    return "forged" if login.is_outdated else login.theirs


def reading(key, end=b""):
    return "Range", pb.RangeRequest(key=key, range_end=end, count_only=True)


def writing(key, end=b""):
    return "Txn", pb.TxnRequest(failure=[pb.RequestOp(request_delete_range=pb.DeleteRangeRequest(key=key, range_end=end))])


def keys_of(trial, *leases):
    root = trial.drawer.current("root")
    return [key for lease in leases if lease
            for key in trial.ask_etcd("LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=lease, keys=True), root).keys]


def list_txns(txn):
    yield txn
    for step in [*txn.success, *txn.failure]:
        if step.HasField("request_txn"):
            yield from list_txns(step.request_txn)


def list_omitted_checks(trial, method, request):
    if method == "Txn" and not any(txn.compare or not all(step.HasField("request_txn") for step in [*txn.success, *txn.failure])
                                   for txn in list_txns(request)):
        yield "UserGet", pb.AuthUserGetRequest(name="nobody")  # without any key, etcd tells a stranger its revision
    if method == "UserGet" and not request.name:  # etcd takes a stranger for the user of that name, who may ask about itself
        yield "UserGet", pb.AuthUserGetRequest(name="nobody")
    # Later releases of etcd make the other checks themselves.
    if method == "Watch" and trial.release < (3, 6):  # only the first key of a range without an end is checked
        yield reading(request.key, request.range_end)
    if trial.release >= (3, 5, 30):
        return
    if method == "Txn":
        for nested in list(list_txns(request))[1:]:  # nested txns
            yield "Txn", pb.TxnRequest(failure=[pb.RequestOp(request_range=pb.RangeRequest(key=one.key, range_end=one.range_end))
                                                for one in nested.compare] +
                                       [step for step in [*nested.success, *nested.failure] if step.HasField("request_range")])
            for step in [*nested.success, *nested.failure]:
                if not step.HasField("request_txn"):
                    yield "Txn", pb.TxnRequest(failure=[step])
        for step, _ in list_writes(request):  # prev_kv and the lease of a put
            if step.request_put.prev_kv:
                yield reading(step.request_put.key)
            yield from map(writing, keys_of(trial, step.request_put.lease))
    if method.startswith("Lease"):  # a login for each call, and the rights to the lease's keys
        yield "UserGet", pb.AuthUserGetRequest(name="nobody")
    if method == "LeaseKeepAlive":
        yield from map(writing, keys_of(trial, request.ID))
    if method == "LeaseTimeToLive" and request.keys:
        yield from map(reading, keys_of(trial, request.ID))
    if method == "LeaseLeases":
        leases = trial.ask_etcd(method, request, trial.drawer.current("root")).leases
        yield from map(reading, keys_of(trial, *(lease.ID for lease in leases)))


def is_refusal(outcome, *texts):
    return isinstance(outcome, tuple) and outcome[1].endswith(texts)


def find_refusal(trial, method, request, login):
    """The error that etcd would give if it made all checks; or None. Then the request must not reach etcd."""
    for check in list_omitted_checks(trial, method, request) if trial.drawer.is_enabled else []:
        outcome = trial.ask_etcd(*check, login)
        if is_refusal(outcome, "user name is empty", "invalid auth token") or (
                is_refusal(outcome, "permission denied") and check[0] != "UserGet"):
            return outcome
    return None


def repeats_permission(trial, request):
    """A grant replaces the permission for its range. etcd finds that only if it is the first with its key, and otherwise keeps
    both. Such a grant is sent to neither."""
    role = trial.ask_etcd("RoleGet", pb.AuthRoleGetRequest(role=request.name), trial.drawer.current("root"))
    ends = [] if isinstance(role, tuple) else [one.range_end for one in role.perm if one.key == request.perm.key]
    return request.perm.range_end in ends[1:]


def ends_watch(trial, request, owner):
    """etcd checks a watch only at its start. Ours ends as soon as etcd would refuse its user a read of its range, and with that
    user's password or the login key. It outlasts the expiry of its login token."""
    if not trial.drawer.is_enabled:
        return False
    if owner is None or owner.is_outdated:
        return True
    login = trial.ask_etcd("Authenticate", pb.AuthenticateRequest(name=owner.name, password=trial.drawer.passwords[owner.name]), None)
    return isinstance(trial.etcd.ask(*reading(request.key, request.range_end), login.token), tuple)


def reconcile(trial, method, request, login, theirs, ours):
    """Returns both outcomes without their allowed differences."""
    if (method == "Authenticate" and is_refusal(theirs, "authentication is not enabled") and not isinstance(ours, tuple) and
            trial.drawer.passwords.get(request.name) == request.password):
        ours = theirs  # a right password gets a token before `auth enable`
    if method == "LeaseTimeToLive" and not isinstance(ours, tuple) and not isinstance(theirs, tuple):
        ours.TTL = theirs.TTL if min(theirs.TTL, ours.TTL) > 0 and abs(theirs.TTL - ours.TTL) <= TTL_SLACK_S else ours.TTL
    if method == "Watch" and isinstance(theirs, tuple) and request.range_end not in (b"", b"\0") and request.range_end <= request.key:
        theirs = "refused", "mvcc: watcher range is empty"  # of two faults, etcd names the missing right first
    if method == "RoleGet" and request.role == "root" and trial.release < (3, 6) and not isinstance(theirs, tuple):
        del theirs.perm[:]  # 3.6 shows the rights that this role has, whatever it was granted
        theirs.perm.add(permType=2, range_end=b"\0")
    if method == "RoleGet" and not isinstance(ours, tuple) and not isinstance(theirs, tuple):
        for role in (theirs, ours):  # etcd's sort by key is not stable
            if [one.key for one in role.perm] == sorted(one.key for one in role.perm):
                role.perm.sort(key=lambda one: (one.key, one.range_end))
    return theirs, ours
