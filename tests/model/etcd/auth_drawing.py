"""Draws changes of a few users and roles, logins, and requests on the few keys that the permissions name."""
import dataclasses

from etcd3.etcdrpc import auth_pb2, rpc_pb2 as pb

from drawing import prefix_end
from grpc_client import pack  # the library's messages lack some fields, and have text where etcd has bytes

USERS = ["root", "ann", "bob", "a b:ü"]
ROLES = ["root", "app", "ann", "guest", "ü /"]
PASSWORDS = ["first", "second", "a:b ü", "p" * 72]
KEYS = [b"\0", b"a", b"a\0", b"a/", b"a/1", b"a/2", b"a0", b"b", b"b\xff", b"c", b"\xff"]
LEASES = [1, 2, -3]


@dataclasses.dataclass
class Login:
    name: str
    theirs: str  # the tokens
    ours: str
    is_outdated: bool = False


class AuthDrawer:
    """The trial keeps the attributes up to date, so that most requests make sense."""

    def __init__(self, chance, release):
        self.chance = chance
        self.release = release  # of etcd, such as (3, 5)
        self.is_enabled = False
        self.passwords = {}
        self.logins = []
        self.granted = []  # role, key, end

    def once_in(self, count):
        return self.chance.randrange(count) == 0

    def name(self, names):
        if self.once_in(40):
            return self.chance.choice(["", "nobody"])
        return self.chance.choice(names if self.once_in(3) else names[1:])

    def bounds(self, may_be_empty=False):
        """For an empty range, consens needs the right to its key. etcd's verdict depends on how the permissions overlap."""
        if self.granted and self.once_in(3):
            _, key, end = self.chance.choice(self.granted)
            return {"key": key, "range_end": end}
        key = self.chance.choice(KEYS)
        ends = [b"", b"", b"", b"\0", key + b"\0", prefix_end(key), *(end for end in self.chance.sample(KEYS, 5) if end > key)]
        end = self.chance.choice(KEYS if self.once_in(20) else ends)
        return {"key": key, "range_end": end if may_be_empty or end == b"\0" or end > key else b""}

    # ---- users and roles ----

    def password(self, name):
        """An empty password could lock root out. etcd 3.4 takes it as any other; later releases as none."""
        return "" if name != "root" and self.release >= (3, 5) and self.once_in(12) else self.chance.choice(PASSWORDS)

    def add_user(self):
        name = self.name(USERS)
        request = pb.AuthUserAddRequest(name=name, password=self.password(name))
        if name != "root" and self.once_in(6):
            request.MergeFromString(pack({3: self.chance.choice([{}, {1: 1}])}))  # options: no_password
        return "UserAdd", request

    def change_password(self):
        name = self.name(USERS)
        return "UserChangePassword", pb.AuthUserChangePasswordRequest(name=name, password=self.password(name))

    def grant_role(self):
        user = self.name(USERS)
        role = "root" if user == "root" and self.once_in(2) else self.name(ROLES if self.once_in(3) else ROLES[1:])
        return "UserGrantRole", pb.AuthUserGrantRoleRequest(user=user, role=role)

    def grant_permission(self):
        permission = auth_pb2.Permission(permType=self.chance.randrange(3), **self.bounds(True))
        if self.release < (3, 5) and permission.range_end not in (b"", b"\0") and permission.range_end <= permission.key:
            return self.grant_permission()  # later releases refuse an empty range
        return "RoleGrantPermission", pb.AuthRoleGrantPermissionRequest(name=self.name(ROLES), perm=permission)

    def revoke_permission(self):
        role, key, end = self.name(ROLES), *self.bounds().values()
        if self.granted and not self.once_in(4):
            role, key, end = self.chance.choice(self.granted)
        return "RoleRevokePermission", pack({1: role.encode(), 2: key, 3: end})

    def management(self):
        def of_user(method):
            return lambda: (method, getattr(pb, f"Auth{method}Request")(name=self.name(USERS)))

        def of_role(method):
            return lambda: (method, getattr(pb, f"Auth{method}Request")(role=self.name(ROLES)))

        def plain(method):
            return lambda: (method, b"")
        weights = {
            self.add_user: 10, self.change_password: 3, self.grant_role: 14, self.grant_permission: 18,
            self.revoke_permission: 8, of_user("UserDelete"): 1, of_user("UserGet"): 5, of_role("RoleDelete"): 1,
            of_role("RoleGet"): 6, plain("UserList"): 2, plain("RoleList"): 2, plain("AuthDisable"): 1,
            plain("AuthEnable"): 1 if self.is_enabled else 12, plain("AuthStatus"): 3 * (self.release >= (3, 5)),
            lambda: ("RoleAdd", pb.AuthRoleAddRequest(name=self.name(ROLES))): 8,
            lambda: ("UserRevokeRole", pb.AuthUserRevokeRoleRequest(name=self.name(USERS), role=self.name(ROLES))): 6}
        return self.chance.choices(list(weights), weights.values())[0]()

    def authentication(self, name):
        is_right = name in self.passwords and not self.once_in(5)
        password = self.passwords[name] if is_right else self.chance.choice(["", "firs", *PASSWORDS])
        return "Authenticate", pb.AuthenticateRequest(name=name, password=password)

    # ---- keys and leases ----

    def range(self):
        return pb.RangeRequest(count_only=self.once_in(5), **self.bounds())

    def put(self):
        request = pb.PutRequest(key=self.bounds()["key"], prev_kv=self.once_in(3))
        request.value = b"%d" % self.chance.randrange(3)
        if self.once_in(4):
            request.lease = self.chance.choice(LEASES)
        elif self.once_in(8):
            request.ignore_lease = True
        return request

    def deletion(self):
        return pb.DeleteRangeRequest(prev_kv=self.once_in(3), **self.bounds())

    def steps(self, depth):
        """At most one step writes, so no key is written twice."""
        steps = [pb.RequestOp(request_range=self.range()) for _ in range(self.once_in(3))]
        kind = self.chance.randrange(5 if depth < 2 else 4)
        if kind < 2:
            steps.append(pb.RequestOp(request_put=self.put()))
        elif kind == 2:
            steps.append(pb.RequestOp(request_delete_range=self.deletion()))
        elif kind == 4:
            steps.append(pb.RequestOp(request_txn=self.txn(depth + 1)))
        return steps

    def txn(self, depth=0):
        compares = [pb.Compare(result=self.chance.randrange(4), version=self.chance.randrange(2), **self.bounds())
                    for _ in range(self.once_in(2))]
        return pb.TxnRequest(compare=compares, success=self.steps(depth), failure=self.steps(depth) if self.once_in(3) else [])

    def use(self):
        lease = self.chance.choice(LEASES)
        weights = {
            lambda: ("Range", self.range()): 16, lambda: ("Put", self.put()): 24, lambda: ("DeleteRange", self.deletion()): 8,
            lambda: ("Txn", self.txn()): 22, lambda: ("Watch", pb.WatchCreateRequest(**self.bounds(True))): 6,
            lambda: ("LeaseGrant", pb.LeaseGrantRequest(ID=lease, TTL=100000)): 6,
            lambda: ("LeaseRevoke", pb.LeaseRevokeRequest(ID=lease)): 3,
            lambda: ("LeaseKeepAlive", pb.LeaseKeepAliveRequest(ID=lease)): 3,
            lambda: ("LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=lease, keys=self.once_in(2))): 5,
            lambda: ("LeaseLeases", pb.LeaseLeasesRequest()): 2}
        return self.chance.choices(list(weights), weights.values())[0]()

    # ---- callers ----

    def current(self, name):
        return next((login for login in reversed(self.logins) if login.name == name and not login.is_outdated), None)

    def some_login(self):
        if self.once_in(12) or not self.logins:
            return self.chance.choice([None, None, Login("", "forged", "forged", True)])
        return self.chance.choice(self.logins) if self.once_in(10) else self.current(self.name(USERS))

    def call(self):
        """The method, the request, and the login or None."""
        absent = [name for name in USERS if name in self.passwords and not self.current(name)]
        if self.is_enabled and absent and (absent[0] == "root" or self.once_in(10)):
            return *self.authentication("root" if absent[0] == "root" else self.chance.choice(absent)), None
        if self.once_in(40):
            return *self.authentication(self.name(USERS)), self.some_login()
        if self.chance.random() < (0.3 if self.is_enabled else 0.8):
            return *self.management(), self.some_login() if self.once_in(4) else self.current("root")
        return *self.use(), self.some_login()
