// SPDX-License-Identifier: Apache-2.0
// Generated from the protos by `./dev python scripts/admin_schema.py`. Do not edit: a test checks that it is current.
// biome-ignore-all format: generated

/** The methods of ballast.v1.admin.Admin. The `response` of a stream is each of its results. */
export interface AdminMethods {
  /** The server's version and cluster. A cheap test of the connection and the credentials. */
  Describe: { request: DescribeRequest; response: DescribeResponse; streams: false };
  /** The store's health. Succeeds during an outage too, and then says what does not respond. */
  GetStatus: { request: GetStatusRequest; response: GetStatusResponse; streams: false };
  /**
   * Gives up a system record that cannot be read. A bucket, user, group or policy is replaced by one that allows
   * nothing; other records are removed. NOT_FOUND. FAILED_PRECONDITION if it is readable, or needs a newer release.
   */
  ResetRecord: { request: ResetRecordRequest; response: ResetRecordResponse; streams: false };
  /** The store's clock, and what expires late because downtime was not counted. */
  GetClock: { request: GetClockRequest; response: ClockState; streams: false };
  /**
   * Declares that the clock is and was correct, so that everything expires by its recorded date. This can end
   * object locks, but none before its date. Returns the state before the change. FAILED_PRECONDITION if the clock
   * of a leader differs from the caller's by more than five minutes.
   */
  ConfirmClock: { request: ConfirmClockRequest; response: ClockState; streams: false };
  /**
   * Declares that this copy or restored store is the store, and that its original does not run. It then sends to
   * its destinations and event targets again.
   */
  ConfirmCopy: { request: ConfirmCopyRequest; response: ConfirmCopyResponse; streams: false };
  /** The cluster's settings. */
  GetSettings: { request: GetSettingsRequest; response: Settings; streams: false };
  /** Changes the settings that are present in the request, and returns all. */
  UpdateSettings: { request: UpdateSettingsRequest; response: Settings; streams: false };
  /** What data survives and how it is coded, for the store and for each bucket with a rule. */
  GetProtection: { request: GetProtectionRequest; response: ProtectionReport; streams: false };
  /** Changes the store's or a bucket's protection. Stored data is converted in the background. */
  SetProtection: { request: SetProtectionRequest; response: ProtectionReport; streams: false };
  /** Reports the conversion of stored data until it is complete. */
  WatchProtection: { request: WatchProtectionRequest; response: ProtectionReport; streams: true };
  /** The storage classes with their space, and the labels of the disks. */
  ListClasses: { request: ListClassesRequest; response: ClassReport; streams: false };
  /** Defines a storage class. Its objects move in the background. FAILED_PRECONDITION: its disks cannot protect it. */
  SetClass: { request: SetClassRequest; response: ClassReport; streams: false };
  /** Ends the definition of a storage class. Its objects keep its name, and are stored as STANDARD. */
  RemoveClass: { request: RemoveClassRequest; response: ClassReport; streams: false };
  /** Sets the number of copies of existing objects. Copies change in the background. */
  SetReplicas: { request: SetReplicasRequest; response: SetReplicasResponse; streams: false };
  /** A backup of the metadata, with everything acknowledged before the call. Waits for migrations. */
  Backup: { request: BackupRequest; response: BackupResponse; streams: true };
  /** The S3 and console requests of this server as they finish, until the caller leaves. */
  Trace: { request: TraceRequest; response: TraceResponse; streams: true };
  /** The latest lines of this server's log, and then new ones, until the caller leaves. */
  FollowLog: { request: FollowLogRequest; response: FollowLogResponse; streams: true };
  /** The settings of `mc admin config`. */
  ShowConfig: { request: ShowConfigRequest; response: ShowConfigResponse; streams: false };
  /**
   * Changes the settings of `mc admin config`, and the webhooks and providers that they describe. NOT_FOUND for a
   * target to reset.
   */
  ChangeConfig: { request: ChangeConfigRequest; response: ChangeConfigResponse; streams: false };
  /** The key services, the directory and the event targets, without secrets, and the fields of each kind. */
  ListIntegrations: { request: ListIntegrationsRequest; response: ListIntegrationsResponse; streams: false };
  /** Adds or changes an integration. FAILED_PRECONDITION, without a change, if its connection test fails. */
  PutIntegration: { request: PutIntegrationRequest; response: PutIntegrationResponse; streams: false };
  /** Connects to an integration's service from the machine that responds, and stores nothing. NOT_FOUND. */
  TestIntegration: { request: TestIntegrationRequest; response: TestIntegrationResponse; streams: false };
  /** Removes an integration. NOT_FOUND. FAILED_PRECONDITION if it is in use, or variables set it up. */
  RemoveIntegration: { request: RemoveIntegrationRequest; response: RemoveIntegrationResponse; streams: false };
  /** Has every ballastd restart at once, and does not wait for that. FAILED_PRECONDITION at s3gateway. */
  RestartNodes: { request: RestartNodesRequest; response: RestartNodesResponse; streams: false };
  /** The disks with their state and usage. */
  ListServers: { request: ListServersRequest; response: ListServersResponse; streams: false };
  /** Starts to use a directory of the server's machine as a disk. Errors are as in NodeDisks.AddDisk. */
  AddDisk: { request: AddDiskRequest; response: AddDiskResponse; streams: false };
  /** Starts to move all chunks off the disks; WatchMaintenance follows it. NOT_FOUND changes none. */
  DrainServers: { request: DrainServersRequest; response: ChangedServers; streams: false };
  /** Returns drained or removed disks to service. NOT_FOUND changes none. */
  UndrainServers: { request: UndrainServersRequest; response: ChangedServers; streams: false };
  /** Sets the label by which storage classes select disks. FAILED_PRECONDITION: a class would lack disks. */
  LabelServers: { request: LabelServersRequest; response: ChangedServers; streams: false };
  /** Removes disks one by one. FAILED_PRECONDITION stops at one whose removal would lose redundancy. */
  RemoveServers: { request: RemoveServersRequest; response: RemoveServersResponse; streams: true };
  /** Ends the grace period of all deleted and replaced objects. */
  ReclaimSpace: { request: ReclaimSpaceRequest; response: FreeDoomedResponse; streams: false };
  /** The overloaded and underloaded disks. */
  CheckBalance: { request: CheckBalanceRequest; response: CheckBalanceResponse; streams: false };
  /** What rebalancing would do now. */
  PlanRebalance: { request: PlanRebalanceRequest; response: RebalanceReport; streams: false };
  /** Starts rebalancing; WatchMaintenance follows it. */
  StartRebalance: { request: StartRebalanceRequest; response: RebalanceReport; streams: false };
  /** Stops scheduling new moves. */
  StopRebalance: { request: StopRebalanceRequest; response: RebalanceReport; streams: false };
  /** Reports repair, drains and rebalancing every second, until the named task is done. */
  WatchMaintenance: { request: WatchMaintenanceRequest; response: WatchMaintenanceResponse; streams: true };
  /** The chunks that are being copied or moved, and why. */
  ListCopies: { request: ListCopiesRequest; response: ListCopiesResponse; streams: false };
  /** Resumes full repair after many disks stopped responding at once. */
  RepairAll: { request: RepairAllRequest; response: RepairAllResponse; streams: false };
  /** Examines all chunks, a page for each response. UNAVAILABLE at the end if disks have not reported. */
  Fsck: { request: FsckRequest; response: FsckResponse; streams: true };
  /** Deletes chunks that the metadata does not know. This cannot be undone. */
  PurgeQuarantined: { request: PurgeQuarantinedRequest; response: PurgeQuarantinedResponse; streams: false };
  /** The state of an object, a chunk or a disk. */
  Explain: { request: ExplainRequest; response: ExplainResponse; streams: false };
  /** The state of a shard, as far as its groups respond. */
  ExplainShard: { request: ExplainShardRequest; response: ShardExplanation; streams: false };
  /** A token that adds a machine. The first one secures the store and opens its cluster ports. */
  Invite: { request: InviteRequest; response: InviteResponse; streams: false };
  /** The machines of a cluster of ballastd. */
  ListNodes: { request: ListNodesRequest; response: ListNodesResponse; streams: false };
  /** Whether reads and writes would continue if a machine stopped now. It reserves nothing. */
  MayStop: { request: MayStopRequest; response: MayStopResponse; streams: false };
  /** Starts to remove a machine for good. FAILED_PRECONDITION if that could not finish or loses data. */
  RemoveNode: { request: RemoveNodeRequest; response: NodeRemoval; streams: false };
  /** Reports a leaving machine until it is removed. FAILED_PRECONDITION if it is not leaving. */
  WatchNodeRemoval: { request: WatchNodeRemovalRequest; response: NodeRemoval; streams: true };
  /** The members of a group of masters, or the shard controllers. */
  ListMembers: { request: ListMembersRequest; response: GetMembersResponse; streams: false };
  /** Changes one member of a group of the separate programs, and returns the members. */
  ChangeMember: { request: ChangeMemberRequest; response: GetMembersResponse; streams: false };
  /** Converts the running cluster to mutual TLS and roles. This cannot be undone. */
  Secure: { request: SecureRequest; response: SecureResponse; streams: false };
  /**
   * Takes one step of replacing the certificate authority and the sealing key. Nothing changes if the rotation is
   * in another phase than `from_phase`, or waits for someone.
   */
  RotateKeys: { request: RotateKeysRequest; response: KeyRotation; streams: false };
  /** The phase of that rotation, and whom it waits for. */
  GetKeyRotation: { request: GetKeyRotationRequest; response: KeyRotation; streams: false };
  /** Issues a certificate for a key of the caller. FAILED_PRECONDITION if the cluster is not secured. */
  IssueCredentials: { request: IssueCredentialsRequest; response: IssueCredentialsResponse; streams: false };
  /** The holders of certificates, and the cluster's authority. */
  ListCredentials: { request: ListCredentialsRequest; response: ListCredentialsResponse; streams: false };
  /** Makes every server refuse a holder's certificates within seconds, for good. */
  RevokeCredentials: { request: RevokeCredentialsRequest; response: RevokeCredentialsResponse; streams: false };
  /** The master groups, and the owner of each shard. */
  GetShardMap: { request: GetShardMapRequest; response: ShardMap; streams: false };
  /**
   * Adds a group or changes its addresses. This and the next four start shard migrations, which WatchMigrations
   * follows, and fail with SHARDS_MOVING while a shard that they need is migrating.
   */
  JoinGroup: { request: JoinGroupRequest; response: ShardChange; streams: false };
  /** Assigns a group's shards to the others. Its masters must run until they have migrated. */
  RemoveGroup: { request: RemoveGroupRequest; response: ShardChange; streams: false };
  /** Changes a group's share of the shards. */
  SetGroupWeight: { request: SetGroupWeightRequest; response: ShardChange; streams: false };
  /** Assigns a shard to a group. */
  MoveShard: { request: MoveShardRequest; response: ShardChange; streams: false };
  /** Returns a migrating shard to its source group. */
  CancelShardMove: { request: CancelShardMoveRequest; response: ShardChange; streams: false };
  /** The shards that are migrating. */
  ListMigrations: { request: ListMigrationsRequest; response: ListMigrationsResponse; streams: false };
  /** Reports migrating shards until they have arrived. DEADLINE_EXCEEDED after the timeout. */
  WatchMigrations: { request: WatchMigrationsRequest; response: WatchMigrationsResponse; streams: true };
  /** Creates an empty pool. POOL_EXISTS if a different one has the name. */
  CreatePool: { request: CreatePoolRequest; response: Pool; streams: false };
  /** Deletes a pool. */
  DeletePool: { request: DeletePoolRequest; response: DeletePoolResponse; streams: false };
  /** All pools. */
  ListPools: { request: ListPoolsRequest; response: ListPoolsResponse; streams: false };
  /** A pool with its servers. */
  GetPool: { request: GetPoolRequest; response: Pool; streams: false };
  /** Adds servers one by one, or changes their weight. */
  AddPoolServers: { request: AddPoolServersRequest; response: Pool; streams: false };
  /** Removes servers one by one. */
  RemovePoolServers: { request: RemovePoolServersRequest; response: Pool; streams: false };
  /** Stops routing to servers, and keeps their weights. NOT_FOUND changes none. */
  DrainPoolServers: { request: DrainPoolServersRequest; response: Pool; streams: false };
  /** Resumes routing to servers. NOT_FOUND changes none. */
  UndrainPoolServers: { request: UndrainPoolServersRequest; response: Pool; streams: false };
  /** The servers of keys, by consistent hashing. */
  RouteKeys: { request: RouteKeysRequest; response: RouteKeysResponse; streams: false };
  /** Creates an access key. A generated secret is returned this once. ALREADY_EXISTS. */
  CreateKey: { request: CreateKeyRequest; response: AccessKey; streams: false };
  /** The access keys with their rights, without secrets. */
  ListKeys: { request: ListKeysRequest; response: ListKeysResponse; streams: false };
  /** One access key, without its secret. NOT_FOUND. */
  GetKey: { request: GetKeyRequest; response: AccessKey; streams: false };
  /**
   * Changes an access key, or disables it and those that it created. NOT_FOUND. FAILED_PRECONDITION if a caller
   * with a key would leave no administrator's key.
   */
  UpdateKey: { request: UpdateKeyRequest; response: AccessKey; streams: false };
  /** Removes an access key, and disables those that it created. Fails as UpdateKey does. */
  RemoveKey: { request: RemoveKeyRequest; response: RemoveKeyResponse; streams: false };
  /** Creates a user, who has no rights until some are granted. ALREADY_EXISTS. */
  CreateUser: { request: CreateUserRequest; response: User; streams: false };
  /** One user. NOT_FOUND. */
  GetUser: { request: GetUserRequest; response: User; streams: false };
  /** Changes or disables a user. NOT_FOUND; ALREADY_EXISTS if the id of the primary key is taken. */
  UpdateUser: { request: UpdateUserRequest; response: User; streams: false };
  /** Limits the requests and bandwidth of all keys and sessions of a user, at each S3 endpoint. NOT_FOUND. */
  SetUserLimits: { request: SetUserLimitsRequest; response: User; streams: false };
  /** The users with their buckets and rights. */
  ListUsers: { request: ListUsersRequest; response: ListUsersResponse; streams: false };
  /** Removes a user with all keys and sessions. FAILED_PRECONDITION while the user owns buckets. */
  RemoveUser: { request: RemoveUserRequest; response: RemoveUserResponse; streams: false };
  /** Makes a user the owner of a bucket. */
  AssignBucket: { request: AssignBucketRequest; response: AssignBucketResponse; streams: false };
  /** The policy of a user or bucket. NOT_FOUND if it has none. */
  GetPolicy: { request: GetPolicyRequest; response: GetPolicyResponse; streams: false };
  /** Validates and stores a policy. */
  SetPolicy: { request: SetPolicyRequest; response: ChangedPolicy; streams: false };
  /** Removes a policy. */
  RemovePolicy: { request: RemovePolicyRequest; response: ChangedPolicy; streams: false };
  /** Creates or replaces a named policy. FAILED_PRECONDITION for a built-in one. */
  PutNamedPolicy: { request: PutNamedPolicyRequest; response: NamedPolicy; streams: false };
  /** One named policy. NOT_FOUND. */
  GetNamedPolicy: { request: GetNamedPolicyRequest; response: NamedPolicy; streams: false };
  /** The named policies, including the built-in ones. */
  ListNamedPolicies: { request: ListNamedPoliciesRequest; response: ListNamedPoliciesResponse; streams: false };
  /** Removes a named policy. NOT_FOUND; FAILED_PRECONDITION while it is attached, or if it is built in. */
  RemoveNamedPolicy: { request: RemoveNamedPolicyRequest; response: RemoveNamedPolicyResponse; streams: false };
  /** Attaches and detaches the named policies of a user or group. NOT_FOUND. */
  AttachPolicies: { request: AttachPoliciesRequest; response: AttachPoliciesResponse; streams: false };
  /** Creates a group of users, changes its members or disables it. NOT_FOUND for the group or a member. */
  PutUserGroup: { request: PutUserGroupRequest; response: PutUserGroupResponse; streams: false };
  /** One group of users. NOT_FOUND. */
  GetUserGroup: { request: GetUserGroupRequest; response: UserGroup; streams: false };
  /** The groups of users. */
  ListUserGroups: { request: ListUserGroupsRequest; response: ListUserGroupsResponse; streams: false };
  /** Removes a group of users. NOT_FOUND; FAILED_PRECONDITION while it has members. */
  RemoveUserGroup: { request: RemoveUserGroupRequest; response: RemoveUserGroupResponse; streams: false };
  /**
   * All stored policies, groups, users and keys, with secrets. The keys of the store's own account are included
   * only for that account, and the users of OpenID providers never.
   */
  ExportIdentities: { request: ExportIdentitiesRequest; response: Identities; streams: false };
  /**
   * Creates and updates policies, groups, users and keys, and removes none. It validates all of them first, and
   * writes only what differs. If it is interrupted, the same request completes it.
   */
  ImportIdentities: { request: ImportIdentitiesRequest; response: ImportIdentitiesResponse; streams: false };
  /**
   * Records what an import or a provisioning file has supplied, so that a later one can tell its source's changes
   * from those made in this store. Returns all records of an import's source.
   */
  RecordOrigin: { request: RecordOriginRequest; response: RecordOriginResponse; streams: false };
  /**
   * Stores the identities and bucket settings of a store that replicates to this one, with rights that cannot
   * change anything here. It removes nothing. FAILED_PRECONDITION after PromoteCopy.
   */
  ReceiveSettings: { request: ReceiveSettingsRequest; response: ReceiveSettingsResponse; streams: false };
  /** Gives received keys their rights, puts received bucket settings in force, and refuses further ones. */
  PromoteCopy: { request: PromoteCopyRequest; response: PromoteCopyResponse; streams: false };
  /**
   * Lets the next store that replicates to this one change its present identities, except its own unrestricted
   * keys. It reverses PromoteCopy.
   */
  DemoteCopy: { request: DemoteCopyRequest; response: DemoteCopyResponse; streams: false };
  /** Moves the writes to the copy of all buckets, and reverses the replication. A repetition resumes it. */
  SwitchToCopy: { request: SwitchToCopyRequest; response: SwitchProgress; streams: true };
  /** Makes a copy accept the writes of its lost source. FAILED_PRECONDITION if it is incomplete. */
  TakeOver: { request: TakeOverRequest; response: SwitchProgress; streams: true };
  /** Moves the writes back to this store after SwitchToCopy or TakeOver. A repetition resumes it. */
  ReturnFromCopy: { request: ReturnFromCopyRequest; response: SwitchProgress; streams: true };
  /** Runs one step of a switch. Only for the other store, which has planned it. */
  RunSwitchStep: { request: RunSwitchStepRequest; response: SwitchProgress; streams: true };
  /** This store's role in a switch. With a policy's right, the response is brief. */
  GetSwitchState: { request: GetSwitchStateRequest; response: SwitchState; streams: false };
  /**
   * Adds or replaces an OpenID provider, whose tokens can name any policy. ALREADY_EXISTS. A provider that does not
   * respond is added with a warning.
   */
  PutOpenIdProvider: { request: PutOpenIdProviderRequest; response: OpenIdProvider; streams: false };
  /** The OpenID providers, without secrets. */
  ListOpenIdProviders: { request: ListOpenIdProvidersRequest; response: ListOpenIdProvidersResponse; streams: false };
  /** Removes an OpenID provider with its sessions, users and their keys. NOT_FOUND. */
  RemoveOpenIdProvider: { request: RemoveOpenIdProviderRequest; response: RemoveOpenIdProviderResponse; streams: false };
  /**
   * Attaches and detaches the named policies of a directory user or group. NOT_FOUND for a policy, or for a DN that
   * gains one; UNAVAILABLE if the directory is needed and cannot be reached.
   */
  AttachLdapPolicies: { request: AttachLdapPoliciesRequest; response: AttachLdapPoliciesResponse; streams: false };
  /** The directory users and groups that have policies. Only a filter by user needs the directory. */
  ListLdapPolicies: { request: ListLdapPoliciesRequest; response: ListLdapPoliciesResponse; streams: false };
  /**
   * CreateKey for a directory user, who need not have logged in. NOT_FOUND; FAILED_PRECONDITION if neither the user
   * nor a group of the user has a policy.
   */
  CreateLdapKey: { request: CreateLdapKeyRequest; response: AccessKey; streams: false };
  /** The stored directory users and their access keys, without secrets. It does not need the directory. */
  ListLdapKeys: { request: ListLdapKeysRequest; response: ListLdapKeysResponse; streams: false };
  /** Ends the STS sessions and console logins of a stored directory user. NOT_FOUND. */
  EndLdapSessions: { request: EndLdapSessionsRequest; response: EndLdapSessionsResponse; streams: false };
  /** The statement or grant that allows or denies an S3 request. */
  ExplainAccess: { request: ExplainAccessRequest; response: ExplainAccessResponse; streams: false };
  /**
   * Creates a private bucket. Any access key may call it that may send S3's CreateBucket. It also succeeds if the
   * caller has the bucket already. ALREADY_EXISTS if it belongs to another account, or lacks the requested object
   * lock.
   */
  CreateBucket: { request: CreateBucketRequest; response: CreateBucketResponse; streams: false };
  /** Removes an empty bucket, as S3's DeleteBucket does. NOT_FOUND; FAILED_PRECONDITION. */
  RemoveBucket: { request: RemoveBucketRequest; response: RemoveBucketResponse; streams: false };
  /** The S3 document of a bucket's setting. NOT_FOUND if there is no such bucket. */
  GetBucketSetting: { request: GetBucketSettingRequest; response: BucketSetting; streams: false };
  /**
   * Replaces or removes the S3 document of a bucket's setting, with the checks of S3. Users send the S3 request
   * instead. A policy that replaces one for anonymous requests only keeps that scope, unless it adds a statement
   * that names a user. SetPolicy ends it.
   */
  SetBucketSetting: { request: SetBucketSettingRequest; response: BucketSetting; streams: false };
  /** The buckets with their usage and settings. */
  ListBuckets: { request: ListBucketsRequest; response: ListBucketsResponse; streams: false };
  /** One bucket with its usage and settings. NOT_FOUND. */
  GetBucket: { request: GetBucketRequest; response: Bucket; streams: false };
  /**
   * Requests, traffic and stored bytes by bucket, user, access key or tag. A user without the action gets its own,
   * unless a policy denies the action.
   */
  ReportUsage: { request: ReportUsageRequest; response: UsageReport; streams: false };
  /** Sets the most that S3 clients may store in a bucket. */
  SetQuota: { request: SetQuotaRequest; response: Bucket; streams: false };
  /** Limits the requests and bandwidth of a bucket and its views, at each S3 endpoint. NOT_FOUND. */
  SetBucketLimits: { request: SetBucketLimitsRequest; response: Bucket; streams: false };
  /** Sets whether a bucket's new objects are compressed. Requires feature level 13. NOT_FOUND. */
  SetBucketCompression: { request: SetBucketCompressionRequest; response: Bucket; streams: false };
  /** Sets the storage class of a bucket's new objects that name none. NOT_FOUND. */
  SetBucketClass: { request: SetBucketClassRequest; response: Bucket; streams: false };
  /** Sets how long a bucket's deleted and replaced objects can be restored. It also applies to those that are kept. */
  SetUndoWindow: { request: SetUndoWindowRequest; response: UndoState; streams: false };
  /** One page of the deleted and replaced objects that can be restored. NOT_FOUND. */
  ListDeletedObjects: { request: ListDeletedObjectsRequest; response: ListDeletedObjectsResponse; streams: false };
  /** The deleted buckets that can be restored. */
  ListDeletedBuckets: { request: ListDeletedBucketsRequest; response: ListDeletedBucketsResponse; streams: false };
  /**
   * Restores deleted objects, or a deleted bucket with its objects. It stops if the caller leaves; the same request
   * continues it. FAILED_PRECONDITION if another bucket has taken the name.
   */
  Undelete: { request: UndeleteRequest; response: UndeleteResponse; streams: true };
  /**
   * Restores a bucket to an earlier time. It stops if the caller leaves; the same request continues it. An
   * unversioned bucket needs role node, and a time that its undo window reaches.
   */
  Rewind: { request: RewindRequest; response: RewindResponse; streams: true };
  /**
   * Creates a private fork, without copying. The caller must be allowed to create the bucket, and to read all of
   * the parent. ALREADY_EXISTS; FAILED_PRECONDITION.
   */
  CreateFork: { request: CreateForkRequest; response: Fork; streams: false };
  /**
   * Makes a fork an ordinary bucket, by copying what it inherits. It stops if the caller leaves; the same request
   * continues it. FAILED_PRECONDITION if the bucket is no fork.
   */
  DetachFork: { request: DetachForkRequest; response: DetachForkResponse; streams: true };
  /** Takes a snapshot of a versioned bucket, without copying. ALREADY_EXISTS. */
  CreateSnapshot: { request: CreateSnapshotRequest; response: Snapshot; streams: false };
  /** The snapshots, with the versions that each holds. */
  ListSnapshots: { request: ListSnapshotsRequest; response: ListSnapshotsResponse; streams: false };
  /** Removes a snapshot and its listed views. No version is deleted. NOT_FOUND. */
  RemoveSnapshot: { request: RemoveSnapshotRequest; response: RemoveSnapshotResponse; streams: false };
  /** Adds a read-only bucket that shows another one as of a time or a snapshot. */
  AddView: { request: AddViewRequest; response: View; streams: false };
  /** The views that AddView has added. */
  ListViews: { request: ListViewsRequest; response: ListViewsResponse; streams: false };
  /** Removes a view, and nothing that it shows. NOT_FOUND. */
  RemoveView: { request: RemoveViewRequest; response: RemoveViewResponse; streams: false };
  /** Adds a receiver of bucket notifications. */
  AddWebhook: { request: AddWebhookRequest; response: AddWebhookResponse; streams: false };
  /** The webhooks with their buckets and backlog. */
  ListWebhooks: { request: ListWebhooksRequest; response: ListWebhooksResponse; streams: false };
  /** Removes a webhook. FAILED_PRECONDITION while it has buckets or a backlog. */
  RemoveWebhook: { request: RemoveWebhookRequest; response: RemoveWebhookResponse; streams: false };
  /** Defines another S3 store to which buckets can be replicated. */
  AddDestination: { request: AddDestinationRequest; response: DestinationResponse; streams: false };
  /** Changes a destination. A new URL is tested with the buckets that are bound to it. */
  SetDestination: { request: SetDestinationRequest; response: DestinationResponse; streams: false };
  /** The destinations and their buckets, without secrets. */
  ListDestinations: { request: ListDestinationsRequest; response: ListDestinationsResponse; streams: false };
  /** Removes a destination. FAILED_PRECONDITION while a bucket is bound to it. */
  RemoveDestination: { request: RemoveDestinationRequest; response: RemoveDestinationResponse; streams: false };
  /** Replicates a bucket, or all. Tests the destination, and creates missing buckets there. */
  AddReplication: { request: AddReplicationRequest; response: AddReplicationResponse; streams: false };
  /** Ends replication, and discards what is pending. The destination keeps its objects. */
  RemoveReplication: { request: RemoveReplicationRequest; response: RemoveReplicationResponse; streams: false };
  /** The bindings of buckets to destinations, with their rules. */
  ListReplication: { request: ListReplicationRequest; response: ListReplicationResponse; streams: false };
  /** Up to what time each copy is complete, and what is pending or failing. */
  GetReplication: { request: GetReplicationRequest; response: ReplicationStatus; streams: false };
  /** Waits for a while until all changes before the call have arrived. */
  WaitForReplication: { request: WaitForReplicationRequest; response: WaitForReplicationResponse; streams: false };
  /** Compares the listings of buckets and their copies, and can have what is missing sent again. */
  VerifyReplication: { request: VerifyReplicationRequest; response: VerifyReplicationResponse; streams: true };
  /** Deletes at a Ballast, recoverably, the replicas of what this store no longer has. */
  PruneCopy: { request: PruneCopyRequest; response: PruneCopyResponse; streams: true };
  /** At a copy: removes the reports of a source, and no object. A source that still has its rule appears again. */
  ForgetSource: { request: ForgetSourceRequest; response: ForgetSourceResponse; streams: false };
  /** The key ring of SSE-S3, and whether the master key opens it. */
  GetEncryption: { request: GetEncryptionRequest; response: KeyRing; streams: false };
  /** Adds a key for new objects and wraps the ring again. Objects are not rewritten. */
  RotateEncryption: { request: RotateEncryptionRequest; response: KeyRing; streams: false };
  /** The named keys of SSE-KMS, and whether the responding endpoint can use them. */
  ListKmsKeys: { request: ListKmsKeysRequest; response: ListKmsKeysResponse; streams: false };
  /**
   * Adds a named key, which the endpoint's default key wraps. It cannot be removed. ALREADY_EXISTS the name is in
   * use FAILED_PRECONDITION the endpoint has no named key, or not the store's
   */
  CreateKmsKey: { request: CreateKmsKeyRequest; response: CreateKmsKeyResponse; streams: false };
}

export type AdminMethod = keyof AdminMethods;
export type AdminRequest<M extends AdminMethod> = AdminMethods[M]["request"];
export type AdminResponse<M extends AdminMethod> = AdminMethods[M]["response"];
export type StreamingMethod = {
  [M in AdminMethod]: AdminMethods[M]["streams"] extends true ? M : never;
}[AdminMethod];
export type UnaryMethod = Exclude<AdminMethod, StreamingMethod>;

export interface AccessKey {
  id: string;
  read_only: boolean;
  /** empty: all */
  buckets: string[];
  created_unix_ms: number;
  /** absent: the store's own account */
  user?: string;
  /** absent: never */
  expires_unix_ms?: number;
  /** only from CreateKey; empty if the caller supplied it. Never logged. */
  secret?: string;
  /** only from ListKeys */
  rights: BucketRights[];
  disabled?: boolean;
  name?: string;
  description?: string;
  /** JSON; the key may do only what this allows too */
  policy?: string;
  /** only with `with_creators`; each has created the next, the last this key */
  creators?: IdentitiesNames;
  /** only from an UpdateKey that has disabled other keys */
  created?: RemoveKeyResponseCreated;
}

export interface AccessKeyInput {
  id?: string;
  read_only?: boolean;
  /** empty: all */
  buckets?: string[];
  created_unix_ms?: number;
  /** absent: the store's own account */
  user?: string;
  /** absent: never */
  expires_unix_ms?: number;
  /** only from CreateKey; empty if the caller supplied it. Never logged. */
  secret?: string;
  /** only from ListKeys */
  rights?: BucketRightsInput[];
  disabled?: boolean;
  name?: string;
  description?: string;
  /** JSON; the key may do only what this allows too */
  policy?: string;
  /** only with `with_creators`; each has created the next, the last this key */
  creators?: IdentitiesNamesInput;
  /** only from an UpdateKey that has disabled other keys */
  created?: RemoveKeyResponseCreatedInput;
}

export interface AddDestinationRequest {
  /** 1 to 64 letters, digits, - and _ */
  name?: string;
  /** needs url, access_key_id and secret_access_key */
  settings?: DestinationSettings;
  /** it is removed with its last binding */
  temporary?: boolean;
}

export interface AddDiskRequest {
  /** absolute; created if it is missing */
  path?: string;
  /** accept the device of another disk, or the root file system */
  force?: boolean;
}

export interface AddDiskResponse {
  outcome: AddDiskResponseOutcome;
  /** with links resolved */
  path: string;
  /** of its chunk server */
  server_id: string;
  /** the node's command line or configuration names it */
  named: boolean;
}

export type AddDiskResponseOutcome =
  | "OUTCOME_UNSPECIFIED"
  | "OUTCOME_ADDED"
  /** it takes the place of another disk at this path */
  | "OUTCOME_REPLACED"
  /** it is used again, with its data */
  | "OUTCOME_RETURNED"
  /** it was in use already */
  | "OUTCOME_UNCHANGED";

export interface AddPoolServersRequest {
  pool?: string;
  /** at least one */
  servers?: string[];
  /** 0 to 1000; absent: unchanged, and 1 for new servers */
  weight?: number;
}

/** Replaces the rules that the bucket has for this remote bucket. What is pending stays pending. */
export interface AddReplicationRequest {
  /** or `all` */
  bucket?: string;
  all?: boolean;
  destination?: string;
  /** empty: the bucket's own name; not with `all` */
  remote_bucket?: string;
  /** none: all keys; not with `all` */
  prefixes?: string[];
  /** existing objects are not copied */
  only_new?: boolean;
  /** deletions that destroy data at the destination are sent too */
  permanent_deletes?: boolean;
  /** changes no rule: PutBucketReplication sets them; not with `all` */
  bind_only?: boolean;
  /** Only with `all`, and not for a Ballast: precedes the names of the remote buckets. Empty: as before, or none. */
  remote_prefix?: string;
  /** only with `all`: existing buckets of which nothing is sent */
  excluded?: string[];
}

export interface AddReplicationResponse {
  targets: ReplicationTarget[];
  /** at the destination */
  created_buckets: string[];
  warnings: string[];
}

export interface AddViewRequest {
  /** a bucket name that is not in use */
  name?: string;
  /** that is or was versioned */
  bucket?: string;
  /** in the past. One is required. Excludes `snapshot`. */
  at_unix_ms?: number;
  /** One is required. Excludes `at_unix_ms`. */
  snapshot?: string;
}

export interface AddWebhookRequest {
  /** 1 to 64 letters, digits, - and _ */
  name?: string;
  /** http or https. Never logged. */
  url?: string;
  /** 1 to 8192 printable ASCII characters. Never logged. */
  token?: string;
  /** PEM; absent: those of the system. Never logged. */
  authorities?: string;
  /** "minio" or "aws"; empty: "minio" */
  format?: string;
  /** a webhook of this name; its backlog stays */
  replace?: boolean;
}

export interface AddWebhookResponse {
  name: string;
  arn: string;
  warnings: string[];
}

/** A failure, as the body of an HTTP error and where a part of a response is missing. */
export interface AdminError {
  /** of gRPC, such as "NOT_FOUND" */
  code: string;
  /** of errors.proto without "REASON_"; "UNSPECIFIED" if there is none */
  reason: string;
  text: string;
}

export interface AssignBucketRequest {
  /** "ballast" is the store's own account */
  user?: string;
  bucket?: string;
  /** The owner, as in `user`. If the bucket has another now, the call fails with FAILED_PRECONDITION. */
  edited?: string;
}

export interface AssignBucketResponse {
  bucket: string;
  owner: string;
  warnings: string[];
}

/** Names either a user or a group. The directory is asked only to resolve a login name, or if a policy is added. */
export interface AttachLdapPoliciesRequest {
  /** a DN or a login name */
  user?: string;
  /** a DN */
  group?: string;
  /** each must exist */
  attach?: string[];
  detach?: string[];
  /** afterwards exactly `attach` is attached */
  detach_others?: boolean;
  /** accepts a DN without asking the directory */
  skip_lookup?: boolean;
  /** changes nothing; the policies need not exist */
  dry_run?: boolean;
  /** The attached policies as they were read. If they have changed since, the call fails with FAILED_PRECONDITION. */
  edited?: IdentitiesNamesInput;
}

export interface AttachLdapPoliciesResponse {
  dn: string;
  /** now attached */
  policies: string[];
  /** What this call changed. */
  attached: string[];
  detached: string[];
}

/** Names either a user or a group. */
export interface AttachPoliciesRequest {
  user?: string;
  group?: string;
  /** each must exist */
  attach?: string[];
  detach?: string[];
  /** afterwards exactly `attach` is attached */
  detach_others?: boolean;
  /** The attached policies as they were read. If they have changed since, the call fails with FAILED_PRECONDITION. */
  edited?: IdentitiesNamesInput;
}

export interface AttachPoliciesResponse {
  /** now attached */
  policies: string[];
  /** What this call changed. */
  attached: string[];
  detached: string[];
}

export type BackupRequest = Record<string, never>;

/** A piece of the backup file. After a server's failure, the pieces start again at offset 0. */
export interface BackupResponse {
  offset_bytes: number;
  /** In base64. */
  data: string;
  /** of `data`. 8 hexadecimal digits. */
  crc32c: string;
  /** Only in the last response, which has no data: the file is complete at this size. */
  size_bytes?: number;
  cluster_id: string;
  shard_count: number;
  created_unix_ms: number;
  /** the keys that a restore needs */
  sealing_key_ids: string[];
}

/** Sizes are those of one copy. */
export interface Bucket {
  name: string;
  created_unix_ms: number;
  /** "off", "enabled" or "suspended" */
  versioning: string;
  object_lock: boolean;
  default_encryption: boolean;
  public: boolean;
  /** 0: none */
  quota_bytes: number;
  used_bytes: number;
  objects: number;
  object_bytes: number;
  noncurrent_versions: number;
  noncurrent_bytes: number;
  delete_markers: number;
  uploads: number;
  upload_bytes: number;
  /** such as "compliance 30d" */
  default_retention?: string;
  /** absent below feature level 9, and for a view */
  undo?: UndoState;
  /** absent: none */
  limits?: RateLimits;
  /** "on" or "off"; absent: it follows the store */
  compression?: string;
  /** absent: it is none. The counts above omit what it inherits. */
  fork?: Fork;
  /** the buckets that inherit from it */
  forks: string[];
  /** of new objects that name none; absent: STANDARD */
  storage_class?: string;
}

/** Sizes are those of one copy. */
export interface BucketInput {
  name?: string;
  created_unix_ms?: number;
  /** "off", "enabled" or "suspended" */
  versioning?: string;
  object_lock?: boolean;
  default_encryption?: boolean;
  public?: boolean;
  /** 0: none */
  quota_bytes?: number;
  used_bytes?: number;
  objects?: number;
  object_bytes?: number;
  noncurrent_versions?: number;
  noncurrent_bytes?: number;
  delete_markers?: number;
  uploads?: number;
  upload_bytes?: number;
  /** such as "compliance 30d" */
  default_retention?: string;
  /** absent below feature level 9, and for a view */
  undo?: UndoStateInput;
  /** absent: none */
  limits?: RateLimitsInput;
  /** "on" or "off"; absent: it follows the store */
  compression?: string;
  /** absent: it is none. The counts above omit what it inherits. */
  fork?: ForkInput;
  /** the buckets that inherit from it */
  forks?: string[];
  /** of new objects that name none; absent: STANDARD */
  storage_class?: string;
}

/** What a key or user may do in one bucket: any of "list", "read", "write" and "delete". */
export interface BucketRights {
  bucket: string;
  all_keys: string[];
  some_keys: string[];
}

/** What a key or user may do in one bucket: any of "list", "read", "write" and "delete". */
export interface BucketRightsInput {
  bucket?: string;
  all_keys?: string[];
  some_keys?: string[];
}

/** A setting that S3 has a document for. */
export interface BucketSetting {
  bucket: string;
  /** S3's subresource, such as "cors" or "object-lock" */
  setting: string;
  /** JSON for "policy", otherwise XML; empty: the bucket has none */
  document: string;
}

/** As in the bucket's record. Documents are XML unless noted; empty: none. */
export interface BucketSettings {
  name?: string;
  /** In force at once. */
  tagging?: string;
  cors?: string;
  website?: string;
  /** In force after PromoteCopy. */
  lifecycle?: string;
  transition_minimum?: string;
  encryption?: string;
  object_lock?: string;
  quota_bytes?: number;
  /** empty: the store's own account */
  owner?: string;
  /** the stored form */
  acl?: string;
  public_read?: boolean;
  /** JSON */
  policy?: string;
  policy_for_anonymous?: boolean;
  ownership?: string;
  public_access_block?: string;
  /** JSON */
  undo?: string;
  /**
   * A JSON object with the record's fields that have none above; absent if all have their defaults. A store leaves
   * out a bucket with one that it does not know.
   */
  others?: string;
}

/** For the status. */
export interface BucketSnapshots {
  bucket: string;
  count: number;
  /** the one that holds the most bytes */
  largest?: Snapshot;
}

export interface CancelShardMoveRequest {
  shard?: number;
}

export interface Capacity {
  /** Of the disks that have not failed and are not draining. A file system counts once. */
  total_bytes: number;
  used_bytes: number;
  /**
   * The size of the large objects that still fit with full redundancy, in buckets without a protection of their
   * own. Absent: not known.
   */
  usable_bytes?: number;
  /** How they would be stored; 1 + m stands for m + 1 copies. Set with usable_bytes. */
  data_fragments: number;
  parity_fragments: number;
  /** The part of used_bytes that deleted objects take, and that usable_bytes counts as available. */
  reclaimable_bytes: number;
}

export interface ChangeConfigRequest {
  /**
   * "ENTRY KEY=VALUE ..."; other keys stay. Never logged. Required; at most 256 KiB. Excludes `reset_lines`,
   * `all_lines`.
   */
  set_lines?: string;
  /** "ENTRY [KEY ...]". Never logged. Required; at most 256 KiB. Excludes `set_lines`, `all_lines`. */
  reset_lines?: string;
  /**
   * as set_lines, in place of all stored settings. Never logged. Required; at most 256 KiB. Excludes `set_lines`,
   * `reset_lines`.
   */
  all_lines?: string;
}

export interface ChangeConfigResponse {
  /** entries */
  changed: string[];
  needs_restart: boolean;
  warnings: string[];
}

export interface ChangeMemberRequest {
  /** 0: the shard controllers */
  group?: number;
  change?: ChangeMembersRequestChange;
  node_id?: number;
  /** for CHANGE_ADD_LEARNER and CHANGE_SET_ADDRESS */
  address?: string;
  /** do not promote an added member once it has caught up */
  learner?: boolean;
}

export type ChangeMembersRequestChange =
  | "CHANGE_UNSPECIFIED"
  | "CHANGE_ADD_LEARNER"
  | "CHANGE_PROMOTE"
  | "CHANGE_DEMOTE"
  /** a voter or a learner */
  | "CHANGE_REMOVE"
  | "CHANGE_SET_ADDRESS";

export interface ChangedPolicy {
  user?: string;
  bucket?: string;
  has_policy: boolean;
  warnings: string[];
}

export interface ChangedServers {
  servers: RegisteredServer[];
  /** Only from DrainServers: new objects now get fewer copies than wanted, or are refused. */
  warnings: string[];
}

export type CheckBalanceRequest = Record<string, never>;

export interface CheckBalanceResponse {
  /** mean over live servers that are not draining; 0 if none */
  average_utilization_pct: number;
  /** 20 */
  threshold_points: number;
  /** above average + threshold, fullest first */
  overloaded: ServerUtilization[];
  /** below average - threshold, emptiest first */
  underloaded: ServerUtilization[];
}

export interface CheckRemovalResponse {
  /** no replica that counts is elsewhere; doomed ones not counted */
  chunks_lost: number;
  /** would be left with fewer replicas than wanted */
  chunks_short: number;
  /** with at least one such lost chunk */
  objects_lost: number;
  /** some of them, at most 10 */
  keys_lost: string[];
  /** not judged: servers have not reported them yet */
  shards_unsettled: number;
}

export interface ChunkExplanation {
  /** 16 hexadecimal digits. */
  handle: string;
  length_bytes: number;
  wanted_replicas: number;
  heat: number;
  replicas: ChunkExplanationReplica[];
  /** what it lacks and what that waits for; empty: nothing */
  need: string;
  /** copies and trims of this term, latest last */
  history: string[];
  /** "object KEY", "draft", "doomed", "garbage", "unaccounted" */
  standing: string;
  /** of an erasure-coded chunk, which has no replicas */
  data_fragments: number;
  parity_fragments: number;
  fragments: ChunkExplanation[];
}

export interface ChunkExplanationReplica {
  server_id: string;
  name: string;
  /** "counts, verified", "trimmed", "on a dead server", ... */
  standing: string;
}

/** Where the objects of one of S3's storage classes are stored, and how. */
export interface ClassDefinition {
  /** such as "STANDARD_IA" */
  name: string;
  /** of its disks; empty: all disks */
  label: string;
  /** As in SetProtectionRequest. Without both, the class follows the store. Those of STANDARD are the store's. */
  survive?: number;
  erasure?: string;
  /** instead of these two: one copy, whose loss deletes the object */
  expendable: boolean;
}

/** Where the objects of one of S3's storage classes are stored, and how. */
export interface ClassDefinitionInput {
  /** such as "STANDARD_IA" */
  name?: string;
  /** of its disks; empty: all disks */
  label?: string;
  /** As in SetProtectionRequest. Without both, the class follows the store. Those of STANDARD are the store's. */
  survive?: number;
  erasure?: string;
  /** instead of these two: one copy, whose loss deletes the object */
  expendable?: boolean;
}

export interface ClassReport {
  /** STANDARD, and the others that are defined */
  classes: ClassReportClass[];
  labels: ClassReportLabel[];
  warnings: string[];
}

export interface ClassReportClass {
  definition?: ClassDefinition;
  /** lost disks, also if the class follows the store */
  survive: number;
  /** of large objects with the present disks: "K+M" or "replicas" */
  layout: string;
  /** of its objects and versions: one copy, before compression */
  stored_bytes: number;
  /** of its replicas and fragments that are on disks with another label */
  misplaced_bytes: number;
  /** expendable ones, since the masters' leaders were elected */
  lost_objects: number;
  /** of its disks, which it may share with other classes */
  capacity?: Capacity;
}

export interface ClassReportLabel {
  /** empty: the disks without one */
  label: string;
  disks: number;
}

/** Where the objects of one of S3's storage classes are stored, and how. Requires feature level 14. */
export interface ClassRule {
  /** such as "STANDARD_IA" */
  name: string;
  /** of its disks; empty: all disks */
  label: string;
  /** as of a bucket, without the name; absent: the store's, as always for STANDARD */
  protection?: Protection;
  /** requires a protection of 0 failures */
  expendable: boolean;
}

/** Where the objects of one of S3's storage classes are stored, and how. Requires feature level 14. */
export interface ClassRuleInput {
  /** such as "STANDARD_IA" */
  name?: string;
  /** of its disks; empty: all disks */
  label?: string;
  /** as of a bucket, without the name; absent: the store's, as always for STANDARD */
  protection?: ProtectionInput;
  /** requires a protection of 0 failures */
  expendable?: boolean;
}

/** The store's wall clock, and the expiry that waits for it (docs/operations/README.md#clock). */
export interface ClockState {
  /** of the masters' leader whose clock is furthest ahead */
  unix_ms: number;
  /** by how much that of another leader is behind */
  spread_ms: number;
  /** according to the kernels of all leaders */
  synchronized: boolean;
  /** the longest of any group */
  delays?: ExpiryDelays;
  /** likewise, for lifecycle rules */
  lifecycle_delay_ms: number;
  /** whose rules are delayed */
  lifecycle_buckets: string[];
  /** until the upgrade ends, only lifecycle rules are covered */
  upgrading: boolean;
}

/** Whether new chunks are compressed. Requires feature level 13. */
export type Compression =
  /** of a bucket: as the store; of a store: off */
  | "COMPRESSION_UNSPECIFIED"
  | "COMPRESSION_OFF"
  | "COMPRESSION_ON";

export interface ConfirmClockRequest {
  /** the present time, according to the caller; required */
  unix_ms?: number;
}

export type ConfirmCopyRequest = Record<string, never>;

export interface ConfirmCopyResponse {
  /** false: nothing has changed */
  was_unconfirmed: boolean;
}

export interface Controller {
  address: string;
  /** "voter", "learner" or "spare" */
  role: string;
  /** absent if it did not respond */
  status?: GetControllerStatusResponse;
  /** why it did not */
  error?: AdminError;
  /** absent without a leader */
  entries_behind?: number;
}

export interface ControllerAddress {
  /** the controller's number among all, 1 and up */
  node_id: number;
  /** host:port */
  address: string;
}

/** What the background check has found at one target. */
export interface CopyCheck {
  /** of the last whole pass; 0: none */
  finished_unix_ms: number;
  /** that it compared */
  keys: number;
  /** likewise */
  read_bytes: number;
  /** compared so far; absent unless a pass is running */
  running_keys?: number;
  /** by the last and the running pass */
  repaired_keys: number;
  /** the last pass found no remote bucket, and started the copy again */
  lost_bucket: boolean;
  /** that were not repaired; the target then has no complete_unix_ms */
  differing_keys: number;
  /** up to 10 of those */
  differences: CopyCheckDifference[];
  /** current objects that the destination's lifecycle rules have removed */
  expired_keys: number;
  /** attempts in a row */
  failures: number;
  /** of the last one */
  error: string;
  /** that the last pass could not read on one side, such as from an archive */
  unread_keys: number;
}

export interface CopyCheckDifference {
  /** without the bucket */
  key: string;
  detail: string;
}

export interface CopyInfo {
  /** 16 hexadecimal digits. */
  handle: string;
  state: CopyInfoState;
  /** "repair", "rebalance", "drain", "spread over zones", "storage class" or "requested" */
  purpose: string;
  /** sends the bytes; absent if not chosen yet, and of copies that ended */
  source?: CopyInfoServer;
  /** gets them */
  target?: CopyInfoServer;
  /** loses its replica afterwards; absent: a copy, not a move */
  trimmed?: CopyInfoServer;
  /** in this state */
  age_ms: number;
  /** STATE_FAILED */
  error: string;
}

export interface CopyInfoServer {
  server_id: string;
  name: string;
}

export type CopyInfoState =
  | "STATE_UNSPECIFIED"
  /** for limits, or for servers that have not reported yet */
  | "STATE_WAITING"
  /** the target fetches the bytes */
  | "STATE_COPYING"
  /** copied; waits for reports of the new replica and of others */
  | "STATE_CHECKING"
  /** the new location is being logged */
  | "STATE_LOGGING"
  | "STATE_DONE"
  | "STATE_FAILED";

/** Something that a destination lacks, or that was left out of a copy. */
export interface CopyLimitation {
  /**
   * "versions", "locks", "tags", "acls", "encryption", "named_keys", "large_metadata", "redirects", "checksums",
   * "unequal_parts" or "conditions"
   */
  name: string;
  /** these two are for people */
  feature: string;
  consequence: string;
  /** only of a target: at least one object was sent without it */
  affects_objects: boolean;
}

/** Something that a destination lacks, or that was left out of a copy. */
export interface CopyLimitationInput {
  /**
   * "versions", "locks", "tags", "acls", "encryption", "named_keys", "large_metadata", "redirects", "checksums",
   * "unequal_parts" or "conditions"
   */
  name?: string;
  /** these two are for people */
  feature?: string;
  consequence?: string;
  /** only of a target: at least one object was sent without it */
  affects_objects?: boolean;
}

/** At a copy: what a store that replicates to it has last reported. */
export interface CopySource {
  cluster_id: string;
  /** the host name of one of its machines */
  name: string;
  /** of this store; empty: the rule is for all buckets */
  bucket: string;
  /** likewise */
  source_bucket: string;
  /** As in ReplicationProgress. Absent during the first copy and a repair. */
  complete_unix_ms?: number;
  /** by this store's clock */
  reported_unix_ms: number;
  /** "receiving", "silent" after 5 minutes without a report, or "ended" if the rule was removed */
  state: string;
  /** the rules leave out some buckets or objects */
  partial: boolean;
}

export interface CreateBucketRequest {
  bucket?: string;
  /** with versioning; neither can be turned off */
  object_lock?: boolean;
}

export interface CreateBucketResponse {
  bucket: string;
}

export interface CreateForkRequest {
  /** a bucket name that is not in use */
  name?: string;
  /** a versioned bucket that is no fork */
  parent?: string;
  /** in the past. Neither: the present. Excludes `snapshot`. */
  at_unix_ms?: number;
  /** Neither: the present. Excludes `at_unix_ms`. */
  snapshot?: string;
  /** first enables versioning for the parent, if it needs that */
  enable_versioning?: boolean;
}

export interface CreateKeyRequest {
  /** absent: the store's own account; must not be empty */
  user?: string;
  /** Absent: never. Excludes `expires`. */
  expires_unix_ms?: number;
  /** a duration such as "12h" or "90d", a date, or an RFC 3339 time. Absent: never. Excludes `expires_unix_ms`. */
  expires?: string;
  read_only?: boolean;
  /** empty: all, including new ones */
  buckets?: string[];
  /** 3 to 128 letters, digits and -_.@+; empty: generated */
  id?: string;
  /** 8 to 128 printable characters; empty: generated. Never logged. */
  secret?: string;
  /** for people; one line of at most 256 bytes */
  name?: string;
  /** likewise */
  description?: string;
  /** JSON that narrows the key; empty: none */
  policy?: string;
}

export interface CreateKmsKeyRequest {
  /** 1 to 128 printable ASCII characters without a colon */
  name?: string;
}

export type CreateKmsKeyResponse = Record<string, never>;

export interface CreateLdapKeyRequest {
  /** a DN or a login name */
  user?: string;
  /** without `user` */
  key?: CreateKeyRequest;
}

export interface CreatePoolRequest {
  pool?: string;
  /** 1 to 65536; 0: 1024 */
  points_per_weight?: number;
}

export interface CreateSnapshotRequest {
  /** with versioning enabled */
  bucket?: string;
  /** 1 to 63 lower-case letters, digits and single hyphens between them; empty: the time, as 20261229t080000z. */
  name?: string;
}

export interface CreateUserRequest {
  /** 1 to 128 letters, digits and -_.@+$ */
  name?: string;
  /** empty: the name */
  display_name?: string;
  email?: string;
  create_buckets?: boolean;
  minio_rules?: boolean;
  /** Also creates the user's primary key, whose id is the user's name. 8 to 128 bytes in one line. Never logged. */
  secret?: string;
  disabled?: boolean;
  /** default: as minio_rules */
  manage_keys?: boolean;
}

export interface Credential {
  id: string;
  name: string;
  role: string;
  expires_unix_ms: number;
  revoked: boolean;
}

export interface DeletePoolRequest {
  pool?: string;
}

export type DeletePoolResponse = Record<string, never>;

export interface DeletedBucket {
  name: string;
  /** among the deleted buckets of this name */
  id: string;
  owner: string;
  created_unix_ms: number;
  deleted_unix_ms: number;
  /** when its window ends */
  expires_unix_ms: number;
  /** it cannot be restored while another bucket has the name */
  name_taken: boolean;
  /** it stays beyond its window, until its retained objects are freed */
  retained: boolean;
}

/** An object or version that was deleted or replaced. */
export interface DeletedObject {
  /** BUCKET/KEY */
  key: string;
  /** among the deleted objects of this key */
  id: string;
  size_bytes: number;
  modified_unix_ms: number;
  removed_unix_ms: number;
  /** "deleted", "replaced", "expired" by a lifecycle rule, or "retained" after a deletion at the source */
  cause: string;
  /** it has been restored before */
  restored: boolean;
}

export type DemoteCopyRequest = Record<string, never>;

export interface DemoteCopyResponse {
  /** that the next source may change */
  entries: number;
}

export type DescribeRequest = Record<string, never>;

export interface DescribeResponse {
  /** "ballast 1.0.0" */
  version: string;
  cluster_id: string;
  /** where the server's own machine finds its S3 endpoint; absent without one */
  s3_url?: string;
  /** PEM; only if the endpoint's certificate is the store's own */
  https_authority?: string;
}

/** Another S3 store. Its secret is never returned. */
export interface Destination {
  name: string;
  url: string;
  region: string;
  access_key_id: string;
  /** 0: unlimited */
  bandwidth_bytes_per_second: number;
  allow_plaintext: boolean;
  has_authorities: boolean;
  /** that are bound to it; only in ListDestinations */
  buckets: string[];
  /** likewise */
  all_buckets: boolean;
  /** as in AddDestinationRequest; those of `mc replicate add` are */
  temporary: boolean;
  /** without credentials; empty: none */
  proxy: string;
  /** if not, `limitations` may be incomplete */
  probed: boolean;
  limitations: CopyLimitation[];
  /** only in ListDestinations, and with a proxy */
  has_proxy_credentials?: boolean;
  /** these three as in DestinationSettings */
  check_interval_ms: number;
  check_requests: number;
  check_bytes: number;
}

/** Another S3 store. Its secret is never returned. */
export interface DestinationInput {
  name?: string;
  url?: string;
  region?: string;
  access_key_id?: string;
  /** 0: unlimited */
  bandwidth_bytes_per_second?: number;
  allow_plaintext?: boolean;
  has_authorities?: boolean;
  /** that are bound to it; only in ListDestinations */
  buckets?: string[];
  /** likewise */
  all_buckets?: boolean;
  /** as in AddDestinationRequest; those of `mc replicate add` are */
  temporary?: boolean;
  /** without credentials; empty: none */
  proxy?: string;
  /** if not, `limitations` may be incomplete */
  probed?: boolean;
  limitations?: CopyLimitationInput[];
  /** only in ListDestinations, and with a proxy */
  has_proxy_credentials?: boolean;
  /** these three as in DestinationSettings */
  check_interval_ms?: number;
  check_requests?: number;
  check_bytes?: number;
}

export interface DestinationResponse {
  destination?: Destination;
  warnings: string[];
}

/** An absent field keeps its value, or has its default. */
export interface DestinationSettings {
  /** http[s]://HOST[:PORT]. Never logged. */
  url?: string;
  access_key_id?: string;
  /** Never logged. */
  secret_access_key?: string;
  /** default: us-east-1 */
  region?: string;
  /** PEM; empty: those of the system. Never logged. */
  authorities?: string;
  /** 0: unlimited */
  bandwidth_bytes_per_second?: number;
  /**
   * Encrypted objects and access keys may be sent over plain HTTP, and objects unencrypted to another kind of store
   * that cannot encrypt.
   */
  allow_plaintext?: boolean;
  /** http[s]://HOST[:PORT]; empty: none. Never logged. */
  proxy?: string;
  /** USER:PASSWORD; another proxy does not inherit them. Never logged. */
  proxy_credentials?: string;
  /** of the background check: 1 second to 365 days, or 0 for none; default: a day */
  check_interval_ms?: number;
  /** in each interval; at least 10; default: 2000 */
  check_requests?: number;
  /** of objects that it reads in each interval; default: 256 MiB */
  check_bytes?: number;
}

export interface DetachForkRequest {
  bucket?: string;
}

/** The totals so far. */
export interface DetachForkResponse {
  copied_objects: number;
  copied_bytes: number;
  /** in the last one */
  done: boolean;
}

/**
 * The space of the disks that respond, draining ones included. A file system counts once. Of a device without
 * chunks only the metadata counts. store_bytes = the four sizes of Space + freeing_bytes + redundancy_bytes +
 * metadata_bytes + quarantined_bytes - compression_saved_bytes - missing_bytes total_bytes = store_bytes +
 * other_bytes + free_bytes
 */
export interface DiskUse {
  total_bytes: number;
  store_bytes: number;
  /** other programs' files, and what the file systems reserve */
  other_bytes: number;
  free_bytes: number;
  /** deleted data that cannot be restored, and whose space has yet to return */
  freeing_bytes: number;
  /** further copies, parity and checksums */
  redundancy_bytes: number;
  /** all copies, with logs and automatic backups */
  metadata_bytes: number;
  compression_saved_bytes: number;
  /** by which the disks that respond hold less than one copy of the data */
  missing_bytes: number;
  /** that have failed or do not respond, and are not counted */
  missing_disks: number;
  /** all copies of the chunks that restored metadata does not know */
  quarantined_bytes: number;
}

export interface DrainPoolServersRequest {
  pool?: string;
  servers?: string[];
}

export interface DrainServersRequest {
  /** at least one */
  servers?: string[];
}

export interface DrainState {
  server_id: string;
  name: string;
  chunks_left: number;
  bytes_left: number;
  /** never goes back while it drains */
  progress_pct: number;
  /** -1: unknown */
  eta_ms: number;
  /** It can be taken away: alive, its lists are complete, and no chunk of this group lies on it. */
  done: boolean;
  /** why it cannot end now ("no other server has room"); empty: nothing */
  blocked: string;
}

export interface EndLdapSessionsRequest {
  /** a DN or a login name */
  user?: string;
}

export type EndLdapSessionsResponse = Record<string, never>;

export type ErasureMode =
  /** replicas only */
  | "ERASURE_MODE_UNSPECIFIED"
  /** the profile that stores most and survives as much as the replicas would */
  | "ERASURE_MODE_AUTO"
  /** the given profile; as AUTO while it has too few disks or too little parity */
  | "ERASURE_MODE_FIXED"
  /** The profile that stores most and survives as much as the store's metadata does; at least as compact as AUTO. */
  | "ERASURE_MODE_COMPACT";

/** Downtime that has not been counted for something that waits to expire. Each is 0 or at least an hour. */
export interface ExpiryDelays {
  retention_ms: number;
  undo_ms: number;
  uploads_ms: number;
}

export interface ExplainAccessRequest {
  /** an operation such as "HeadObject", or an action such as "s3:GetObject" */
  action?: string;
  /** BUCKET or BUCKET/KEY */
  resource?: string;
  /** Who asks; neither: an anonymous client. */
  user?: string;
  key?: string;
  /** if `key` is that of a session. Never logged. */
  session_token?: string;
  version_id?: string;
  /** condition keys, as KEY=VALUE */
  context?: string[];
}

export interface ExplainAccessResponse {
  allowed: boolean;
  principal: string;
  action: string;
  /** an ARN */
  resource: string;
  /** the kind of rule that decided (kBasisTexts in catalog/policy/evaluator.cc) */
  basis: string;
  reason: string;
  /** that decided, if any */
  statement?: ExplainAccessResponseStatement;
  /** that decided, if any */
  grant?: ExplainAccessResponseGrant;
  /** judged without an ACL or tags */
  object_missing?: boolean;
  /** the named policy that decided, if any */
  policy?: string;
  /** through which the user has that policy, if any */
  group?: string;
}

export interface ExplainAccessResponseGrant {
  grantee: string;
  permission: string;
}

export interface ExplainAccessResponseStatement {
  number: number;
  sid: string;
}

export interface ExplainRequest {
  /** a disk, else a chunk handle of 16 hexadecimal digits, else a key. Excludes `key`. */
  subject?: string;
  /** Excludes `subject`. */
  key?: string;
}

export interface ExplainResponse {
  /** of a key */
  object?: ObjectInfo;
  chunks: ChunkExplanation[];
  /** of a server */
  server?: ServerStatus;
  /** about the server */
  notes: string[];
  /** of a shard */
  shard?: ShardExplanation;
}

export interface ExplainShardRequest {
  shard?: number;
}

export type ExportIdentitiesRequest = Record<string, never>;

export interface Finding {
  code: FindingCode;
  severity: FindingSeverity;
  subject?: FindingSubject;
  /** absent: the store corrects it, or another finding names the cause */
  remedy?: FindingRemedy;
  /** one line of printable text */
  text: string;
}

/** Stable: programs match this, never the text. */
export type FindingCode =
  | "CODE_UNSPECIFIED"
  | "CODE_REDUNDANCY_UNKNOWN"
  | "CODE_NO_LEADER"
  | "CODE_METADATA_DAMAGED"
  | "CODE_OBJECTS_UNREADABLE"
  | "CODE_OBJECTS_LACK_COPIES"
  | "CODE_OBJECTS_ON_ONE_MACHINE"
  | "CODE_NEW_OBJECTS_LACK_COPIES"
  | "CODE_METADATA_LACKS_COPIES"
  | "CODE_METADATA_SYNCING"
  | "CODE_MACHINE_DOWN"
  | "CODE_PORT_UNREACHABLE"
  | "CODE_TOO_FEW_VOTERS"
  | "CODE_VOTER_DOWN"
  | "CODE_VOTER_BEHIND"
  | "CODE_VOTER_IMPAIRED"
  | "CODE_DISK_FAILED"
  | "CODE_DISK_UNHEALTHY"
  | "CODE_DISK_FULL"
  | "CODE_DISK_NEARLY_FULL"
  | "CODE_DISK_GONE"
  | "CODE_DISK_DRAINED"
  | "CODE_DRAIN_BLOCKED"
  | "CODE_REPAIR_LIMITED"
  | "CODE_REPAIR_BLOCKED"
  | "CODE_REBALANCE_BLOCKED"
  | "CODE_DATA_QUARANTINED"
  | "CODE_NOT_REDUNDANT"
  | "CODE_TWO_MACHINES"
  | "CODE_WRITES_NEED_MACHINE"
  | "CODE_CLOCK_SKEW"
  | "CODE_BACKUP_FAILED"
  | "CODE_NOT_SECURED"
  | "CODE_SPACE_SAVINGS"
  | "CODE_FEW_METADATA_DIRECTORIES"
  | "CODE_REPLICATION_BEHIND"
  | "CODE_REPLICATION_FAILING"
  | "CODE_KEY_ROTATION"
  | "CODE_SEALING_KEY_MISSING"
  | "CODE_DISK_INCOMPLETE"
  | "CODE_BACKUPS_ON_DATA_DISKS"
  | "CODE_SEALING_KEY_NOT_COPIED"
  | "CODE_CONVERSION_INCOMPLETE"
  | "CODE_FILES_HELD"
  | "CODE_RECORD_UNREADABLE"
  | "CODE_JOB_FAILING"
  | "CODE_PLAINTEXT_IN_ENCRYPTED_BUCKET"
  | "CODE_EVENT_BACKLOG"
  | "CODE_QUEUE_STUCK"
  | "CODE_OVERLOADED"
  | "CODE_COPY_DIFFERS"
  | "CODE_COPY_LIMITED"
  | "CODE_SOURCE_SILENT"
  | "CODE_SWITCH_UNFINISHED"
  | "CODE_KEY_SERVICE_UNAVAILABLE"
  | "CODE_DIRECTORY_UNAVAILABLE"
  | "CODE_SEALING_KEY_UNWRAPPED"
  | "CODE_EXPIRY_DELAYED"
  | "CODE_CLASS_LACKS_DISKS"
  | "CODE_CLASS_FILLING"
  | "CODE_CLASS_MISPLACED"
  | "CODE_MASTER_KEY_ON_DISKS"
  | "CODE_MASTER_KEY_MISSING";

export interface FindingRemedy {
  /** what to do; it leads up to the command, if there is one */
  text: string;
  /** for a shell; empty: none */
  command: string;
  /** the command gives up data; offered only while every object is known to be readable */
  destructive: boolean;
}

/** In increasing order. `ballast status --check` fails from SEVERITY_UNKNOWN on. */
export type FindingSeverity =
  | "SEVERITY_UNSPECIFIED"
  /** follows from the configuration, or concerns background work */
  | "SEVERITY_NOTICE"
  /** needs attention, but redundancy is as configured */
  | "SEVERITY_WARNING"
  /** redundancy cannot be determined */
  | "SEVERITY_UNKNOWN"
  /** the store survives less than it is set to */
  | "SEVERITY_DEGRADED"
  /** something is unavailable now */
  | "SEVERITY_CRITICAL";

export interface FindingSubject {
  kind: FindingSubjectKind;
  /** as in the text; empty for the store */
  name: string;
  /** of a disk, if it has one */
  server_id: string;
  /** host:port, if the finding concerns one */
  address: string;
}

export type FindingSubjectKind =
  | "KIND_UNSPECIFIED"
  | "KIND_STORE"
  | "KIND_MACHINE"
  | "KIND_DISK"
  /** of masters, or the shard controllers */
  | "KIND_GROUP"
  /** a master or shard controller that no ballastd runs */
  | "KIND_MEMBER";

export interface FollowLogRequest {
  /** earlier lines to send first; 0: all that are kept */
  last?: number;
  /** As in TraceRequest. After a `node_error`, that node sends its earlier lines again. */
  all_nodes?: boolean;
}

/** A keepalive has no `time`. */
export interface FollowLogResponse {
  /** RFC 3339 */
  time: string;
  /** "INFO", "WARNING" or "ERROR" */
  level: string;
  text: string;
  cluster_id: string;
  /** as in TraceResponse */
  node: string;
  /** likewise */
  node_error: string;
}

export interface ForgetSourceRequest {
  /** its name or cluster id */
  source?: string;
}

export interface ForgetSourceResponse {
  /** reports */
  removed: number;
}

/** A writable bucket that inherits the objects of another one (docs/s3/forks.md). */
export interface Fork {
  name: string;
  parent: string;
  /** Neither: the parent's state when the fork was created. Excludes `snapshot`. */
  at_unix_ms?: number;
  /**
   * that it was created from, which may be gone. Neither: the parent's state when the fork was created. Excludes
   * `at_unix_ms`.
   */
  snapshot?: string;
}

/** A writable bucket that inherits the objects of another one (docs/s3/forks.md). */
export interface ForkInput {
  name?: string;
  parent?: string;
  /** Neither: the parent's state when the fork was created. Excludes `snapshot`. */
  at_unix_ms?: number;
  /**
   * that it was created from, which may be gone. Neither: the parent's state when the fork was created. Excludes
   * `at_unix_ms`.
   */
  snapshot?: string;
}

export interface FreeDoomedResponse {
  /** that become garbage now */
  chunks: number;
  /** of their replicas, as last known */
  bytes: number;
}

export interface FsckRequest {
  /** read and verify every copy */
  deep?: boolean;
}

export interface FsckResponse {
  /** at most 1000 */
  findings: FsckResponseFinding[];
  chunks_examined: number;
  /** go on with after_handle = next_after */
  more: boolean;
  next_after: number;
  /** passed over: servers have not reported them yet, so nothing is known */
  shards_unsettled: number;
  /** deep */
  replicas_read: number;
  /** deep */
  bytes_read: number;
  /** of this group, for showing progress */
  chunks_total: number;
}

export interface FsckResponseFinding {
  /** 16 hexadecimal digits. */
  handle: string;
  /** empty: about the chunk as a whole */
  server_id: string;
  kind: FsckResponseFindingKind;
  text: string;
  /** of the object that has the chunk; empty: none, or not known */
  key: string;
  /** of that object; 0: the null version */
  version_id: number;
}

export type FsckResponseFindingKind =
  | "KIND_UNSPECIFIED"
  /** no live replica */
  | "KIND_LOST"
  /** fewer than wanted */
  | "KIND_SHORT"
  /** a replica with bad bytes */
  | "KIND_CORRUPT"
  /** the metadata cannot account for it */
  | "KIND_QUARANTINED"
  | "KIND_SURPLUS"
  /** two replicas in one zone although there are enough zones */
  | "KIND_MISPLACED"
  /** deep: its server does not have the replica that it reported */
  | "KIND_MISSING"
  /** deep: its server gave no answer */
  | "KIND_UNCHECKED";

export interface GetBucketRequest {
  bucket?: string;
}

export interface GetBucketSettingRequest {
  bucket?: string;
  /** as in BucketSetting */
  setting?: string;
}

export type GetClockRequest = Record<string, never>;

/** Fields of the same names mean what they do in GetGroupStatusResponse of the masters. */
export interface GetControllerStatusResponse {
  node_id: number;
  is_leader: boolean;
  leader_address: string;
  term: number;
  committed_index: number;
  applied_index: number;
  durable_index: number;
  catching_up: boolean;
  wal_syncs: number;
  device_id: number;
  process_id: number;
  trouble: string;
  disk_free_bytes: number;
  /** all controllers, this one included, by node_id */
  members: ControllerAddress[];
  feature_level: number;
  feature_level_supported: number;
}

export interface GetEncryptionRequest {
  /** to verify; absent: the sealing key is verified, if it is the master key */
  key_file?: KeyFile;
}

export interface GetGroupStatusResponse {
  group_id: number;
  node_id: number;
  is_leader: boolean;
  /** empty if unknown */
  leader_address: string;
  term: number;
  committed_index: number;
  applied_index: number;
  config_version: number;
  /** shards owned now */
  shard_count: number;
  object_count: number;
  chunk_count: number;
  draft_count: number;
  doomed_count: number;
  session_count: number;
  /** memory of this process */
  resident_bytes: number;
  /** fdatasync calls of its log since start */
  wal_syncs: number;
  chunks_without_live_replica: number;
  chunks_below_wanted: number;
  /** What keeps this member from doing all it should, for people ("disk nearly full: ..."); empty: nothing. */
  trouble: string;
  /** where its log and snapshots are */
  disk_free_bytes: number;
  /** of its directory, as in Heartbeat; 0: unknown */
  device_id: number;
  /** random; equal for the servers of one process; 0: unknown */
  process_id: number;
  /** only from the master of a ballastd */
  node_storage?: NodeStorageStatus;
  /**
   * Of the owned shards, as the leader sees them: servers have not reported them yet, so the chunks that lack
   * replicas are not known.
   */
  shards_unsettled: number;
  /** up to here the log is on this member's own disk */
  durable_index: number;
  /**
   * Its folder is new, and it does not hold yet what the group relies on its having: until it does, a further lost
   * disk may be one too many.
   */
  catching_up: boolean;
  /**
   * The group's feature level as this member has applied it, and the highest that its program supports
   * (docs/operations/upgrading.md). Releases without feature levels report 0 for both.
   */
  feature_level: number;
  feature_level_supported: number;
  /** its machine's clock; 0: unknown */
  unix_ms: number;
}

export interface GetKeyRequest {
  id?: string;
}

export type GetKeyRotationRequest = Record<string, never>;

export interface GetMaintenanceResponse {
  repair?: RepairState;
  rebalance?: RebalanceState;
  drains: DrainState[];
  /** logged and not finished */
  trims: number;
  /**
   * Chunks of deleted and replaced objects in their grace period: bytes on disks that deleting will free, and when
   * the first and the last of them may be deleted, from now; -1: there are none.
   */
  doomed_bytes: number;
  doomed_first_ms: number;
  doomed_last_ms: number;
  /** absent while no Protection has ever been set */
  protection?: ProtectionState;
  /** one line for each kind of work that keeps failing for some chunks */
  stuck: string[];
}

export interface GetMembersResponse {
  /** of this process */
  node_id: number;
  is_leader: boolean;
  /** empty: unknown */
  leader_address: string;
  /** grows with every change; 0: this process was never added */
  version: number;
  /** by node_id */
  members: GroupMember[];
  /** `members` is not committed yet */
  change_in_flight: boolean;
  /** 0: the shard controllers */
  group_id: number;
}

export interface GetNamedPolicyRequest {
  name?: string;
  with_holders?: boolean;
}

/** Each names either a user or a bucket. */
export interface GetPolicyRequest {
  user?: string;
  bucket?: string;
}

export interface GetPolicyResponse {
  policy: string;
  warnings: string[];
}

export interface GetPoolRequest {
  pool?: string;
}

export interface GetProtectionRequest {
  /** only to warn if it does not exist */
  bucket?: string;
}

export interface GetReplicationRequest {
  /** empty: all */
  bucket?: string;
  /** empty: all */
  destination?: string;
  /** also failures and destination_error, which may take some seconds */
  with_errors?: boolean;
}

export type GetSettingsRequest = Record<string, never>;

export interface GetShardMapRequest {
  /** to list; empty: all */
  shards?: number[];
}

export interface GetStatusRequest {
  /** also ask each machine for its release */
  with_releases?: boolean;
}

export interface GetStatusResponse {
  cluster_id: string;
  shard_count: number;
  /** 0: no group has joined, or no controller responds */
  config_version: number;
  controllers: Controller[];
  members: Master[];
  /** without the removed ones */
  servers: Server[];
  /** empty unless all groups respond */
  maintenance: GroupMaintenance[];
  /** absent with controller_error */
  settings?: Settings;
  controller_error?: AdminError;
  /** why no server has a status */
  servers_error?: AdminError;
  redundancy?: Redundancy;
  /** most severe first */
  findings: Finding[];
  capacity?: Capacity;
  security?: Security;
  /** set if a group or the controllers have no leader */
  outage?: AdminError;
  /** absent without rules, or if it cannot be read */
  replication?: ReplicationStatus;
  /** of the buckets that have any; empty during an outage */
  snapshots: BucketSnapshots[];
  /** absent without registered machines, or if no controller leads */
  master_groups?: MasterGroups;
  /** absent unless every group has reported its totals */
  space?: Space;
  /** only with `with_releases`, and with several machines */
  releases: GetStatusResponseRelease[];
}

export interface GetStatusResponseRelease {
  machine: string;
  /** "1.0.0"; absent if the machine does not respond */
  release?: string;
}

export interface GetSwitchStateRequest {
  /** for `rule`; empty: the record's */
  destination?: string;
  /** only the first three fields */
  brief?: boolean;
}

export interface GetUserGroupRequest {
  name?: string;
}

export interface GetUserRequest {
  name?: string;
}

export interface GroupInfo {
  /** 1 and up */
  group_id?: number;
  /** 1, 3 or 5, by node_id */
  masters?: MasterAddressInput[];
  /** 1..1000: its part of the shards is in proportion. In a Join 0 leaves a member's as it is, and is 1 for others. */
  weight?: number;
}

export interface GroupMaintenance {
  group: number;
  state?: GetMaintenanceResponse;
}

export interface GroupMember {
  /** 1 and up */
  node_id: number;
  /** host:port */
  address: string;
  /** false: a learner, which receives the log and does not vote */
  voter: boolean;
  /**
   * From the leader only, except that a follower sets silent_ms of its leader, to at least 1. within the last few
   * election timeouts
   */
  responds: boolean;
  /** close enough to the end of the log to be promoted */
  caught_up: boolean;
  /** since its last message, or since this leader was elected */
  silent_ms: number;
}

/**
 * Policies, groups, users and keys. In an import, an absent field leaves an existing entry's value as it is, and
 * has its default in a new entry.
 */
export interface Identities {
  policies: IdentitiesPolicy[];
  groups: IdentitiesGroup[];
  users: IdentitiesUser[];
  keys: IdentitiesKey[];
  /**
   * The last removed user of each name, as NAME or "NAME INCARNATION". An import removes nobody, but later users
   * inherit nothing from these.
   */
  removed_users?: IdentitiesNames;
  /** absent if there are none */
  ldap?: IdentitiesMappings;
}

export interface IdentitiesGroup {
  name: string;
  disabled?: boolean;
  /** replaces the attached ones */
  policies?: IdentitiesNames;
  /** are added */
  members: string[];
}

export interface IdentitiesGroupInput {
  name?: string;
  disabled?: boolean;
  /** replaces the attached ones */
  policies?: IdentitiesNamesInput;
  /** are added */
  members?: string[];
}

/**
 * Policies, groups, users and keys. In an import, an absent field leaves an existing entry's value as it is, and
 * has its default in a new entry.
 */
export interface IdentitiesInput {
  policies?: IdentitiesPolicyInput[];
  groups?: IdentitiesGroupInput[];
  users?: IdentitiesUserInput[];
  keys?: IdentitiesKeyInput[];
  /**
   * The last removed user of each name, as NAME or "NAME INCARNATION". An import removes nobody, but later users
   * inherit nothing from these.
   */
  removed_users?: IdentitiesNamesInput;
  /** absent if there are none */
  ldap?: IdentitiesMappingsInput;
}

export interface IdentitiesKey {
  id: string;
  /** required; "ballast" is the store's own account */
  user: string;
  /** required for a new key. Never logged. */
  secret?: string;
  disabled?: boolean;
  name?: string;
  description?: string;
  /** empty: none */
  policy?: string;
  /** 0: never; may be in the past */
  expires_unix_ms?: number;
  read_only?: boolean;
  buckets?: IdentitiesNames;
}

export interface IdentitiesKeyInput {
  id?: string;
  /** required; "ballast" is the store's own account */
  user?: string;
  /** required for a new key. Never logged. */
  secret?: string;
  disabled?: boolean;
  name?: string;
  description?: string;
  /** empty: none */
  policy?: string;
  /** 0: never; may be in the past */
  expires_unix_ms?: number;
  read_only?: boolean;
  buckets?: IdentitiesNamesInput;
}

/** What the directory last said. An import changes none of it for an existing user. */
export interface IdentitiesLdapUser {
  /** the user's name derives from it */
  dn: string;
  username: string;
  /** DNs */
  groups: string[];
  /** of the directory's entry; empty: unknown */
  id: string;
  /** the keys do not work until the directory has the user; 0: they do */
  suspended_unix_ms: number;
}

/** What the directory last said. An import changes none of it for an existing user. */
export interface IdentitiesLdapUserInput {
  /** the user's name derives from it */
  dn?: string;
  username?: string;
  /** DNs */
  groups?: string[];
  /** of the directory's entry; empty: unknown */
  id?: string;
  /** the keys do not work until the directory has the user; 0: they do */
  suspended_unix_ms?: number;
}

/** The policies of a directory user or group. The directory is not asked. */
export interface IdentitiesMapping {
  dn: string;
  group: boolean;
  /** replaces the attached ones */
  policies?: IdentitiesNames;
  /** they have no Deny; otherwise a problem with it leaves out all mappings */
  only_allows: boolean;
}

/** The policies of a directory user or group. The directory is not asked. */
export interface IdentitiesMappingInput {
  dn?: string;
  group?: boolean;
  /** replaces the attached ones */
  policies?: IdentitiesNamesInput;
  /** they have no Deny; otherwise a problem with it leaves out all mappings */
  only_allows?: boolean;
}

export interface IdentitiesMappings {
  mappings: IdentitiesMapping[];
}

export interface IdentitiesMappingsInput {
  mappings?: IdentitiesMappingInput[];
}

export interface IdentitiesNames {
  names: string[];
}

export interface IdentitiesNamesInput {
  names?: string[];
}

export interface IdentitiesPolicy {
  name: string;
  policy: string;
}

export interface IdentitiesPolicyInput {
  name?: string;
  policy?: string;
}

export interface IdentitiesUser {
  name: string;
  disabled?: boolean;
  /** replaces the attached ones */
  policies?: IdentitiesNames;
  /** replaces the user's groups */
  groups?: IdentitiesNames;
  /** of the primary key. Never logged. */
  secret?: string;
  minio_rules?: boolean;
  create_buckets?: boolean;
  /** default: as minio_rules */
  manage_keys?: boolean;
  display_name?: string;
  email?: string;
  /** the user's own; empty: none */
  policy?: string;
  /**
   * How many removed users had the name before; stored owners and grants include it. Absent: none, or in an import,
   * as this store counts. An import ignores it for an existing user.
   */
  incarnation?: number;
  /** an export omits it if there are none */
  limits?: RateLimits;
  /** of a directory user, who has no `policies`, `groups` or `secret` */
  ldap?: IdentitiesLdapUser;
}

export interface IdentitiesUserInput {
  name?: string;
  disabled?: boolean;
  /** replaces the attached ones */
  policies?: IdentitiesNamesInput;
  /** replaces the user's groups */
  groups?: IdentitiesNamesInput;
  /** of the primary key. Never logged. */
  secret?: string;
  minio_rules?: boolean;
  create_buckets?: boolean;
  /** default: as minio_rules */
  manage_keys?: boolean;
  display_name?: string;
  email?: string;
  /** the user's own; empty: none */
  policy?: string;
  /**
   * How many removed users had the name before; stored owners and grants include it. Absent: none, or in an import,
   * as this store counts. An import ignores it for an existing user.
   */
  incarnation?: number;
  /** an export omits it if there are none */
  limits?: RateLimitsInput;
  /** of a directory user, who has no `policies`, `groups` or `secret` */
  ldap?: IdentitiesLdapUserInput;
}

export interface ImportIdentitiesRequest {
  identities?: IdentitiesInput;
  dry_run?: boolean;
  /**
   * Imports the entries that have no problem. No right is widened by that: whoever holds a policy or is in a group
   * that was left out is left out too. Without it, one problem prevents every change.
   */
  skip_problems?: boolean;
}

export interface ImportIdentitiesResponse {
  /** With `dry_run`: what would happen. */
  created: ImportIdentitiesResponseEntry[];
  updated: ImportIdentitiesResponseEntry[];
  unchanged: number;
  /** without `skip_problems`, nothing was changed if there are any */
  problems: ImportIdentitiesResponseEntry[];
}

export interface ImportIdentitiesResponseEntry {
  /** "policy", "group", "mapping", "user" or "key" */
  kind: string;
  name: string;
  /** only in `problems` */
  problem: string;
}

export interface Integration {
  entry: string;
  kind: string;
  /** for display; without credentials */
  address: string;
  /** without secrets; a key that is absent has its default */
  values: IntegrationValue[];
  /** keys */
  secrets_set: string[];
  /** keys; the variables override stored values */
  from_variables: string[];
  /** of an event target */
  arn: string;
  health: IntegrationHealth;
  /** with HEALTH_FAILING and HEALTH_INVALID */
  problem: string;
  /** of an event target */
  backlog_events: number;
  /** whose rules name the event target */
  buckets: string[];
}

export interface IntegrationField {
  key: string;
  label: string;
  /** may be empty */
  help: string;
  type: IntegrationFieldType;
  default_value: string;
  /** empty: any value */
  choices: string[];
  required: boolean;
  /** never returned */
  secret: boolean;
  /** most users leave it alone */
  advanced: boolean;
  /** it makes a node read a file, so no call may set it */
  variable_only: boolean;
  /** it decides who receives the secrets; a change needs them again */
  binds_secrets: boolean;
}

export type IntegrationFieldType =
  | "TYPE_UNSPECIFIED"
  | "TYPE_TEXT"
  /** "on" or "off" */
  | "TYPE_SWITCH"
  /** certificates or a private key, in several lines */
  | "TYPE_PEM";

export type IntegrationHealth =
  /** not requested, or not known */
  | "HEALTH_UNSPECIFIED"
  /** no server reports a failure */
  | "HEALTH_OK"
  | "HEALTH_FAILING"
  /** its settings cannot be applied */
  | "HEALTH_INVALID"
  | "HEALTH_DISABLED";

export interface IntegrationInput {
  entry?: string;
  kind?: string;
  /** for display; without credentials */
  address?: string;
  /** without secrets; a key that is absent has its default */
  values?: IntegrationValueInput[];
  /** keys */
  secrets_set?: string[];
  /** keys; the variables override stored values */
  from_variables?: string[];
  /** of an event target */
  arn?: string;
  health?: IntegrationHealth;
  /** with HEALTH_FAILING and HEALTH_INVALID */
  problem?: string;
  /** of an event target */
  backlog_events?: number;
  /** whose rules name the event target */
  buckets?: string[];
}

export interface IntegrationKind {
  /** "kms_vault", "identity_ldap", "notify_kafka", "notify_amqp" or "notify_webhook" */
  kind: string;
  label: string;
  /** there can be several, as KIND:NAME */
  has_names: boolean;
  /** in the order of a form */
  fields: IntegrationField[];
  action: string;
}

export interface IntegrationValue {
  key: string;
  value: string;
}

export interface IntegrationValueInput {
  key?: string;
  value?: string;
}

export interface InviteRequest {
  /** At the first invitation, the host at which other machines reach this one. Empty: that of the default route. */
  address?: string;
  /** 1 s to 7 days. Absent: one hour. Excludes `valid`. */
  valid_ms?: number;
  /** such as "30m". 1 s to 7 days. Absent: one hour. Excludes `valid_ms`. */
  valid?: string;
}

export interface InviteResponse {
  /** for `ballastd --join`; admits one machine */
  token: string;
  expires_unix_ms: number;
  /** which the new machine must reach */
  controllers: string[];
  address_ignored: boolean;
}

export interface IssueCredentialsRequest {
  /** PEM, P-256; a known key is renewed */
  public_key?: string;
  /** "client", "node" or "administrator" */
  role?: string;
  /** a label; empty: the role */
  name?: string;
  /** 0: one year; for a node, the cluster's certificate lifetime */
  valid_ms?: number;
}

export interface IssueCredentialsResponse {
  credential?: Credential;
  /** PEM */
  authority: string;
  /** PEM */
  certificate: string;
}

export interface JoinGroupRequest {
  group?: GroupInfo;
  /** even if its masters do not respond */
  force?: boolean;
}

/** The content of a file for --encryption-key-file. */
export interface KeyFile {
  /** for messages */
  name?: string;
  /** Never logged. */
  content?: string;
}

export interface KeyRing {
  /** absent before the first use of SSE-S3 */
  master_key?: KeyRingMasterKey;
  ring_keys: KeyRingKey[];
  /** why the verification failed */
  error?: AdminError;
  warnings: string[];
  /** on the disks of every node, by Vault or MINIO_KMS_SECRET_KEY; absent if not */
  sealing_key_is_wrapped?: boolean;
}

export interface KeyRingKey {
  id: string;
  created_unix_ms: number;
  /** for new objects */
  current: boolean;
}

export interface KeyRingMasterKey {
  /** "key_file", "sealing_key" or "vault" */
  source: string;
  fingerprint: string;
  verified: boolean;
  /** the transit key; absent for other sources */
  vault_key?: string;
}

export interface KeyRotation {
  /** unspecified: no rotation is in progress */
  phase: RotationPhase;
  /** the phase in words */
  progress: string;
  waiting: KeyRotationWaiting[];
  /** of the newest key */
  sealing_key_id: string;
  /** which the latest rotation replaces */
  previous_sealing_key_id: string;
  /** of the latest rotation; 0: there is none, or it is in progress */
  finished_unix_ms: number;
  /** from RotateKeys */
  warnings: string[];
  /** Servers that were locked out during the finished rotation. Their disks may have the new keys. */
  removed_key_holders: string[];
}

/** Credentials whose holder has yet to complete the phase. */
export interface KeyRotationWaiting {
  id: string;
  /** of the machine, or else of the credentials */
  name: string;
  role: string;
  /** what to do if that lasts */
  remedy: string;
}

export interface LabelServersRequest {
  /** at least one */
  servers?: string[];
  /** up to 32 lower-case letters, digits and ._-; empty: as the kernel reports the disk */
  label?: string;
  /** The operator's label as it was read. If it has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: string;
}

/** The chunks of at least 1 MiB, and those in bundles, that are stored in one way. 1+0 stands for replicas. */
export interface LayoutUsage {
  data_fragments: number;
  parity_fragments: number;
  chunks: number;
  /** of the chunks, without their redundancy */
  bytes: number;
}

/** The named policies that are attached to one DN. */
export interface LdapMapping {
  dn: string;
  /** otherwise a user */
  group: boolean;
  policies: string[];
}

export type LegalHold =
  /** never set */
  | "LEGAL_HOLD_UNSPECIFIED"
  | "LEGAL_HOLD_OFF"
  | "LEGAL_HOLD_ON";

export interface ListBucketsRequest {
  /** empty: all */
  bucket?: string;
}

export interface ListBucketsResponse {
  buckets: Bucket[];
}

export type ListClassesRequest = Record<string, never>;

export interface ListCopiesRequest {
  /** finished copies to list for each group, 0 to 1000 */
  ended?: number;
}

export interface ListCopiesResponse {
  copies: CopyInfo[];
}

export type ListCredentialsRequest = Record<string, never>;

export interface ListCredentialsResponse {
  credentials: Credential[];
  /** PEM; empty if the cluster is not secured */
  authority: string;
  mode: SecurityMode;
  cluster_id: string;
  /** the ids that servers refuse */
  revoked: string[];
}

export type ListDeletedBucketsRequest = Record<string, never>;

export interface ListDeletedBucketsResponse {
  /** by name, then newest first */
  buckets: DeletedBucket[];
}

export interface ListDeletedObjectsRequest {
  /** BUCKET or BUCKET/PREFIX */
  target?: string;
  /** the target is BUCKET/KEY */
  exact?: boolean;
  /** only what was removed at or after this time */
  since_unix_ms?: number;
  /**
   * The id of a DeletedBucket. Empty: the bucket that has the name, or else the one that had it last. "any": the
   * same, with the objects of all buckets that have had the name.
   */
  bucket_id?: string;
  /** 1..1000; 0: 1000 */
  limit?: number;
  /** from the previous response */
  page_token?: string;
}

export interface ListDeletedObjectsResponse {
  /** by key, then newest first; may be empty before the last page */
  objects: DeletedObject[];
  /** empty: this is the last page */
  next_page_token: string;
}

export type ListDestinationsRequest = Record<string, never>;

export interface ListDestinationsResponse {
  destinations: Destination[];
  /** one for each destination that cannot be read */
  warnings: string[];
}

export interface ListIntegrationsRequest {
  /** also omits backlogs and buckets */
  skip_health?: boolean;
}

export interface ListIntegrationsResponse {
  /** by entry */
  integrations: Integration[];
  /** those that the caller may see */
  kinds: IntegrationKind[];
  warnings: string[];
}

export interface ListKeysRequest {
  /** only this user's; "ballast" is the store's own account */
  user?: string;
  /** much faster with many keys or buckets */
  omit_rights?: boolean;
  with_creators?: boolean;
}

export interface ListKeysResponse {
  keys: AccessKey[];
  /** of the store */
  bucket_count: number;
}

export type ListKmsKeysRequest = Record<string, never>;

export interface ListKmsKeysResponse {
  /** by name */
  keys: ListKmsKeysResponseKey[];
}

export interface ListKmsKeysResponseKey {
  name: string;
  /** 0: it is configured, and was never used */
  created_unix_ms: number;
  /** for requests that name no key */
  is_default: boolean;
  /** why the responding endpoint cannot use it; empty: it can */
  problem: string;
  /** of its master key: "key_file" or "vault" */
  source: string;
  /** the name of the key that wraps it */
  master_key: string;
}

export interface ListLdapKeysRequest {
  /** DNs or login names; empty: all whom the caller may manage */
  users?: string[];
}

export interface ListLdapKeysResponse {
  /** by DN */
  accounts: ListLdapKeysResponseAccount[];
}

/** A directory user who has logged in or was given a key. */
export interface ListLdapKeysResponseAccount {
  dn: string;
  /** the login name */
  username: string;
  /** the name for the other methods about users and keys */
  user: string;
  disabled: boolean;
  /** without those of sessions and console logins */
  keys: AccessKey[];
  /** the directory lacks the user, so the keys do not work */
  suspended: boolean;
}

/** Without a filter, all mappings. Otherwise those that match any filter. */
export interface ListLdapPoliciesRequest {
  /** DNs or login names; also selects their groups */
  users?: string[];
  /** DNs */
  groups?: string[];
  policies?: string[];
}

export interface ListLdapPoliciesResponse {
  /** users, then groups, by DN */
  mappings: LdapMapping[];
  memberships: ListLdapPoliciesResponseMembership[];
}

/** One of the requested users, if the directory has that user. */
export interface ListLdapPoliciesResponseMembership {
  dn: string;
  /** the DNs of those that have policies */
  groups: string[];
}

export interface ListMembersRequest {
  /** 0: the shard controllers */
  group?: number;
}

export type ListMigrationsRequest = Record<string, never>;

export interface ListMigrationsResponse {
  migrations: MigrationInfo[];
  /** one for each group that did not respond */
  warnings: string[];
}

export interface ListNamedPoliciesRequest {
  with_holders?: boolean;
}

export interface ListNamedPoliciesResponse {
  policies: NamedPolicy[];
}

export interface ListNodesRequest {
  /** include removed machines */
  all?: boolean;
}

export interface ListNodesResponse {
  nodes: Machine[];
  /** absent without registered machines */
  master_groups?: MasterGroups;
}

export type ListOpenIdProvidersRequest = Record<string, never>;

export interface ListOpenIdProvidersResponse {
  providers: OpenIdProvider[];
  /** one for each provider that cannot be read */
  warnings: string[];
}

export type ListPoolsRequest = Record<string, never>;

export interface ListPoolsResponse {
  pools: ListPoolsResponseEntry[];
}

export interface ListPoolsResponseEntry {
  name: string;
  version: number;
  server_count: number;
}

export interface ListReplicationRequest {
  /** empty: all */
  bucket?: string;
}

export interface ListReplicationResponse {
  targets: ReplicationTarget[];
  store_rules: StoreReplicationRule[];
  warnings: string[];
}

export interface ListServersRequest {
  /** include removed servers */
  removed?: boolean;
  /** ask no master, and return no status */
  registered_only?: boolean;
}

export interface ListServersResponse {
  servers: Server[];
  servers_error?: AdminError;
}

export interface ListSnapshotsRequest {
  /** empty: all */
  bucket?: string;
}

export interface ListSnapshotsResponse {
  /** by bucket, then oldest first */
  snapshots: Snapshot[];
}

export type ListUserGroupsRequest = Record<string, never>;

export interface ListUserGroupsResponse {
  groups: UserGroup[];
}

export interface ListUsersRequest {
  /** much faster with many users or buckets */
  omit_rights?: boolean;
}

export interface ListUsersResponse {
  users: User[];
  /** of the store */
  bucket_count: number;
}

export interface ListViewsRequest {
  /** empty: those of all buckets */
  bucket?: string;
}

export interface ListViewsResponse {
  /** by name */
  views: View[];
}

export type ListWebhooksRequest = Record<string, never>;

export interface ListWebhooksResponse {
  webhooks: Webhook[];
  /** one for each webhook that cannot be read */
  warnings: string[];
}

export type Liveness =
  | "LIVENESS_UNSPECIFIED"
  /** registered, not heard of since this leader began */
  | "LIVENESS_UNKNOWN"
  | "LIVENESS_ALIVE"
  /** stream broken or one heartbeat late: no new placement, read last */
  | "LIVENESS_SUSPECT"
  /** 3 heartbeats missed: its replicas do not count */
  | "LIVENESS_DEAD";

export interface Machine {
  id: number;
  name: string;
  address: string;
  zone: string;
  /** "active", "leaving" or "removed" */
  state: string;
  alive: boolean;
  /** Its seat in each group: "leader", "voter", "learner", "none" or "unknown". */
  controller: string;
  master: string;
  disks: number;
  /** in which it is, or is becoming, a member; 0: none */
  master_group: number;
}

/** A master. Fields are as in Controller. */
export interface Master {
  group_id: number;
  address: string;
  role: string;
  status?: GetGroupStatusResponse;
  error?: AdminError;
  entries_behind?: number;
}

export interface MasterAddress {
  /** the master's number in its group, 1 and up, unique there */
  node_id: number;
  /** host:port */
  address: string;
}

export interface MasterAddressInput {
  /** the master's number in its group, 1 and up, unique there */
  node_id?: number;
  /** host:port */
  address?: string;
}

/** The groups of masters in a cluster of ballastd (docs/operations/cluster.md#master-groups). */
export interface MasterGroups {
  /** by id */
  groups: MasterGroupsGroup[];
  /** in progress */
  steps: MasterGroupsStep[];
  /** the number of groups that the cluster has or moves toward */
  wanted: number;
  /** the setting `master_groups`; 0: automatic */
  fixed: number;
  /** one line on what the machines or zones do not allow; usually empty */
  limit: string;
  /** there are `wanted` groups, each has a leader, and no step is in progress */
  settled: boolean;
}

export interface MasterGroupsGroup {
  /** never used again after a merge */
  id: number;
  /** "forming", "joining", "active" or "merging" */
  state: string;
  /** the names of those that vote in it, or are about to */
  machines: string[];
  /** a machine's name; empty: the group has no leader */
  leader: string;
  /** that respond; 0 without a leader */
  voters: number;
  /** assigned to it, including those that are coming */
  shards: number;
  shards_coming: number;
  shards_going: number;
}

export interface MasterGroupsStep {
  /** "form", "split", "replace" or "merge" */
  kind: string;
  group: number;
  /** one line */
  text: string;
}

export interface MayStopRequest {
  /** name or id; empty only for a store that has no registered machines */
  node?: string;
}

export interface MayStopResponse {
  name: string;
  may_stop: boolean;
  /** why not, for people */
  reasons: string[];
  /** waiting does not help, because the store has too few machines */
  permanent: boolean;
}

export interface MigrationInfo {
  shard: number;
  /** that moves it */
  config_version: number;
  from_group: number;
  to_group: number;
  phase: MigrationInfoPhase;
  /** received so far */
  bytes: number;
  /** in all; 0: not known yet */
  image_bytes: number;
  /** how long the answering leader has known of it */
  since_ms: number;
  /** for people; empty: nothing */
  waiting_for: string;
}

export type MigrationInfoPhase =
  | "PHASE_UNSPECIFIED"
  /** its turn has not come, or the other group does not answer */
  | "PHASE_WAITING"
  /** the image is being fetched; the sender serves the shard */
  | "PHASE_COPYING"
  /** what was changed since; at the end the shard is not served for some ms */
  | "PHASE_CATCHING_UP"
  /** served by the receiver; the sender has still to let it go */
  | "PHASE_INSTALLED";

export interface MoveShardRequest {
  shard?: number;
  group?: number;
}

export interface NamedPolicy {
  name: string;
  /** JSON */
  policy: string;
  /** as the release defines it, not stored */
  built_in: boolean;
  /** 0 if built in */
  created_unix_ms: number;
  updated_unix_ms: number;
  /** Who has it attached; only with `with_holders`. Those of the directory appear as DNs. */
  users: string[];
  groups: string[];
  /** only from PutNamedPolicy */
  warnings: string[];
}

export interface NodeRemoval {
  id: number;
  name: string;
  /** "leaving" or "removed" */
  state: string;
  /** From WatchNodeRemoval: what holds it up, for people. It is updated every few seconds. */
  waits_for?: string;
}

/** The directories of a ballastd process. */
export interface NodeStorageStatus {
  disks: NodeStorageStatusDisk[];
  metadata_copies_wanted: number;
  /** why its last automatic backup failed; empty: it did not */
  backup_problem: string;
  /** host:port of the cluster's servers that it cannot connect to */
  unreachable: string[];
  reports: NodeStorageStatusReport[];
}

export interface NodeStorageStatusDisk {
  /** also the name of its chunk server */
  path: string;
  /** empty: its chunk server is not running */
  server_id: string;
  /** as in Heartbeat; 0: unknown */
  device_id: number;
  metadata: NodeStorageStatusDiskMetadata;
  /** why it is failed or missing; empty: healthy */
  problem: string;
  /** What it needs besides the metadata to start the store alone, and does not have; for people. */
  lacks: string[];
  /** of the store's files other than chunks; 0: unknown */
  metadata_bytes: number;
}

export type NodeStorageStatusDiskMetadata =
  | "METADATA_UNSPECIFIED"
  | "METADATA_NONE"
  /** is receiving a copy */
  | "METADATA_SYNCING"
  /** holds every acknowledged change of the master and the controller */
  | "METADATA_CURRENT";

/** A Finding (findings.proto) about something that only this process knows. */
export interface NodeStorageStatusReport {
  /** Finding.Code */
  code: number;
  /** Finding.Severity */
  severity: number;
  text: string;
  /** empty: none */
  remedy: string;
  /** that the remedy leads up to; empty: none */
  command: string;
}

export interface ObjectInfo {
  key: string;
  /** > 0; grows whenever the bytes are replaced */
  generation: number;
  size_bytes: number;
  /** of the whole value. 8 hexadecimal digits. */
  crc32c: string;
  /** 1..5; 0 for inline values, whose copies are the group's */
  wanted_replicas: number;
  /** 0 for inline values */
  chunk_count: number;
  is_inline: boolean;
  /** leader's wall clock at the change; for people, orders nothing */
  modified_unix_ms: number;
  metadata: UserMetadata[];
  /**
   * Only in a list: a folder. It stands for all objects whose keys begin with `key`, which ends with the delimiter;
   * no other field is set.
   */
  is_folder: boolean;
  /**
   * wanted_replicas follows the setting default_replicas, up and down. False for inline values, for a number that
   * was requested, and for objects of releases that did not record the difference.
   */
  follows_default_replicas: boolean;
  /** wanted_replicas is known to have been requested */
  explicit_replicas: boolean;
  /** the generation, or 0 for the null version */
  version_id: number;
  /** only in ListVersions */
  is_delete_marker: boolean;
  /** When its successor was created; 0 for the newest entry of a key. */
  noncurrent_unix_ms: number;
  /** absent: it never had one */
  lock?: ObjectLock;
  /** Its modification time before UpdateMetadata changed that; 0: it is unchanged, or changed below feature level 9. */
  first_modified_unix_ms: number;
  receipts: Receipt[];
  /** only from StatObject and GetObject */
  replication_state: ReplicationState;
  /** Of an object that a fork inherits: what GetChunks takes instead of `key` and `generation`. */
  parent_key: string;
  parent_generation: number;
  forked_metadata: ObjectInfoForkedMetadata[];
}

/** What forks show instead of the entries of `metadata` that have changed since. */
export interface ObjectInfoForkedMetadata {
  snapshot_ids: number[];
  metadata: UserMetadata[];
}

export interface ObjectLock {
  /** in a request, absent: unchanged, or the bucket's default */
  retention?: Retention;
  /** in a request, unspecified: unchanged */
  legal_hold: LegalHold;
}

/** A claim must have a value that matches one of the patterns, which may contain * and ?. */
export interface OpenIdCondition {
  claim: string;
  patterns: string[];
}

/** A claim must have a value that matches one of the patterns, which may contain * and ?. */
export interface OpenIdConditionInput {
  claim?: string;
  patterns?: string[];
}

/** The fields are those of PutOpenIdProviderRequest, without secrets. */
export interface OpenIdProvider {
  name: string;
  /** for AssumeRoleWithWebIdentity */
  role_arn: string;
  config_url: string;
  issuer: string;
  client_id: string;
  scopes: string[];
  redirect_uri: string;
  display_name: string;
  policy_claim: string;
  role_policies: string[];
  groups_claim: string;
  conditions: OpenIdCondition[];
  any_subject: boolean;
  claim_userinfo: boolean;
  /** MINIO_IDENTITY_OPENID_* or --service-accounts of a node */
  from_variables: boolean;
  /** only from PutOpenIdProvider */
  warnings: string[];
  /** of Kubernetes, each as NAMESPACE/NAME=POLICY,... */
  service_accounts: string[];
  /** these three only from ListOpenIdProviders */
  has_jwks?: boolean;
  has_authorities?: boolean;
  has_client_secret?: boolean;
}

/** Digests of the values that a source has supplied (catalog/FORMATS.md). */
export interface OriginEntry {
  /** a kind, a space and a name, such as "user alice" */
  name: string;
  /** a JSON object of strings, by field; empty in a request: forgets the entry */
  digests: string;
}

/** Digests of the values that a source has supplied (catalog/FORMATS.md). */
export interface OriginEntryInput {
  /** a kind, a space and a name, such as "user alice" */
  name?: string;
  /** a JSON object of strings, by field; empty in a request: forgets the entry */
  digests?: string;
}

export interface PlanRebalanceRequest {
  /** to list, 0 to 1000 */
  moves?: number;
}

export interface Pool {
  /** 1..64 characters of [A-Za-z0-9._-] */
  name: string;
  /** grows with every change; also over deletion and re-creation */
  version: number;
  /** 1..65536, default 1024; fixed */
  points_per_weight: number;
  /** by id, bytewise */
  servers: PoolServer[];
}

export interface PoolServer {
  /** 1..256 bytes of UTF-8 without control characters */
  id: string;
  /** 0..1000 */
  weight: number;
  /** keeps its weight for later, and has no points meanwhile */
  draining: boolean;
  /** on the ring: by weight, 0 while it drains. Ignored in requests. */
  points: number;
}

export interface PromoteCopyRequest {
  /** it only completes a transfer that was interrupted after its last page */
  dry_run?: boolean;
}

export interface PromoteCopyResponse {
  /** of keys and buckets */
  changes: StandbyEntry[];
  warnings: string[];
}

/** Applies to objects that do not request a number of replicas. */
export interface Protection {
  /** empty: the store */
  bucket: string;
  /** Of a bucket: the losses that its objects survive, 0..4. The store's is default_replicas - 1. */
  failures: number;
  mode: ErasureMode;
  /** FIXED: 2..8, otherwise 0 */
  data_fragments: number;
  /** FIXED: 1..4 and at most data_fragments, otherwise 0 */
  parity_fragments: number;
}

/** Applies to objects that do not request a number of replicas. */
export interface ProtectionInput {
  /** empty: the store */
  bucket?: string;
  /** Of a bucket: the losses that its objects survive, 0..4. The store's is default_replicas - 1. */
  failures?: number;
  mode?: ErasureMode;
  /** FIXED: 2..8, otherwise 0 */
  data_fragments?: number;
  /** FIXED: 1..4 and at most data_fragments, otherwise 0 */
  parity_fragments?: number;
}

export interface ProtectionReport {
  rules: ProtectionReportRule[];
  state?: ProtectionState;
  settings?: Settings;
  warnings: string[];
}

export interface ProtectionReportRule {
  /** empty: the default */
  bucket: string;
  survive: number;
  /** as it was set */
  erasure: string;
  /** of large objects with the present disks: "K+M" or "replicas" */
  layout: string;
}

export interface ProtectionState {
  /** what each Protection means with the present disks */
  profiles: ProtectionStateProfile[];
  layouts: LayoutUsage[];
  /** chunks are being converted, or have yet to be examined */
  converting: boolean;
  /** to examine */
  shards_left: number;
  shards_total: number;
  /** in this leader's term */
  chunks_converted: number;
  bytes_converted: number;
  /** these are retried */
  conversions_failed: number;
  /** why conversion does not advance, for people; empty: it does */
  waiting_for: string;
  /** of the settings that this reflects */
  registry_version: number;
  /** chunks under 1 MiB are erasure-coded too, after they were written */
  bundles: boolean;
  /** STANDARD, and the others that are defined */
  classes: ProtectionStateClass[];
}

export interface ProtectionStateClass {
  name: string;
  /** as in Profile */
  data_fragments: number;
  parity_fragments: number;
  /** of its objects and versions: one copy, before compression */
  stored_bytes: number;
  /** of its replicas and fragments that are on disks with another label */
  misplaced_bytes: number;
  /** expendable ones, in this leader's term */
  lost_objects: number;
}

export interface ProtectionStateProfile {
  /** as in Protection */
  bucket: string;
  data_fragments: number;
  parity_fragments: number;
}

export interface PruneCopyRequest {
  /** empty: all, and also the buckets that this store has deleted */
  bucket?: string;
  /** empty: all */
  destination?: string;
  dry_run?: boolean;
}

/** Counts are of one target, so far. Its last message has `done`. */
export interface PruneCopyResponse {
  bucket: string;
  destination: string;
  /** new since the previous message */
  keys: string[];
  pruned_keys: number;
  /** its deletion is sent with the settings; WaitForReplication covers it */
  deleted_bucket: boolean;
  done: boolean;
  /** a lock or a snapshot at the destination keeps a version */
  locked_keys: number;
}

export interface PurgeQuarantinedRequest {
  /** 16 hexadecimal digits, or "all" */
  chunk?: string;
  /** the one that holds the chunk; with "all", none means all */
  servers?: string[];
}

export type PurgeQuarantinedResponse = Record<string, never>;

export interface PutIntegrationRequest {
  entry?: string;
  /**
   * An empty value restores the default, or clears a secret. Omitted keys stay. A new entry is enabled. If a key
   * with `binds_secrets` changes, each secret that is set must be given again or cleared. Never logged.
   */
  values?: IntegrationValueInput[];
  /** omitted keys, except for secrets, return to their defaults */
  replace?: boolean;
  /** a call that changes nothing makes no test either */
  skip_test?: boolean;
  dry_run?: boolean;
  /** ALREADY_EXISTS if the entry exists */
  create_only?: boolean;
  /** disables it although it is in use; see RemoveIntegrationRequest */
  force?: boolean;
  /**
   * As it was read; without an entry: none. If its values have changed since, the call fails with
   * FAILED_PRECONDITION.
   */
  edited?: IntegrationInput;
}

export interface PutIntegrationResponse {
  /** without health */
  integration?: Integration;
  created: boolean;
  changed_keys: string[];
  /** by the test */
  verified: string[];
  warnings: string[];
}

export interface PutNamedPolicyRequest {
  /** 1 to 128 printable ASCII characters without spaces and commas */
  name?: string;
  /** JSON */
  policy?: string;
  /** The policy as it was read; empty: none. If it has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: string;
}

export interface PutOpenIdProviderRequest {
  /** 1 to 64 letters, digits, - and _ */
  name?: string;
  /** of the discovery document; excludes `jwks` */
  config_url?: string;
  /** with `config_url`: accepted besides the document's */
  issuer?: string;
  /** the issuer's public keys as JSON. Never logged. */
  jwks?: string;
  /** PEM, besides those of the system. Never logged. */
  authorities?: string;
  client_id?: string;
  /** empty: a public client. Never logged. */
  client_secret?: string;
  /** empty: openid, profile and email */
  scopes?: string[];
  /** the console's URL and /oauth_callback; empty: no console login */
  redirect_uri?: string;
  /** on the login page */
  display_name?: string;
  /** empty: "policy", unless there are role policies */
  policy_claim?: string;
  /** need `conditions` or `any_subject` */
  role_policies?: string[];
  /** empty: none */
  groups_claim?: string;
  /** all must hold */
  conditions?: OpenIdConditionInput[];
  any_subject?: boolean;
  /** also take claims from the userinfo endpoint */
  claim_userinfo?: boolean;
  /** a provider of this name; its users stay, and its STS sessions end */
  replace?: boolean;
}

export interface PutUserGroupRequest {
  /** 1 to 128 bytes in one line, without commas */
  name?: string;
  /** if it does not exist */
  create?: boolean;
  add_members?: string[];
  remove_members?: string[];
  /** absent: unchanged */
  disabled?: boolean;
  /**
   * As it was read; without a name: none. If its state or policies have changed since, the call fails with
   * FAILED_PRECONDITION.
   */
  edited?: UserGroupInput;
}

export type PutUserGroupResponse = Record<string, never>;

/**
 * What each S3 endpoint allows a user or a bucket (docs/operations/load.md). 0: unlimited. In a request, an absent
 * field stays as it is.
 */
export interface RateLimits {
  /** per endpoint; at most 1,000,000,000 */
  requests_per_second?: number;
  /** per endpoint, uploads and downloads together; 1 KiB to 1 TiB */
  bytes_per_second?: number;
}

/**
 * What each S3 endpoint allows a user or a bucket (docs/operations/load.md). 0: unlimited. In a request, an absent
 * field stays as it is.
 */
export interface RateLimitsInput {
  /** per endpoint; at most 1,000,000,000 */
  requests_per_second?: number;
  /** per endpoint, uploads and downloads together; 1 KiB to 1 TiB */
  bytes_per_second?: number;
}

export interface RebalanceReport {
  groups: RebalanceState[];
}

export interface RebalanceServer {
  server_id: string;
  name: string;
  /** used / capacity when the plan was made */
  utilization_pct: number;
  /** after it */
  planned_pct: number;
  shed_bytes: number;
  gain_bytes: number;
}

export interface RebalanceState {
  phase: RebalanceStatePhase;
  /** a server is further than the threshold from the mean */
  triggered: boolean;
  /** of the servers' utilisation */
  mean_pct: number;
  /** all used / all capacity */
  target_pct: number;
  /** fullest - emptiest, when the plan was made */
  spread_points: number;
  /** after it */
  planned_spread_points: number;
  moves_planned: number;
  bytes_planned: number;
  moves_done: number;
  moves_failed: number;
  bytes_moved: number;
  moves_under_way: number;
  /** by the limits or the measured rate, whichever is slower; -1: unknown */
  eta_ms: number;
  /** those that shed or gain */
  servers: RebalanceServer[];
  blocked: RebalanceStateBlocked[];
  /** the next ones, coldest first; at most as asked for */
  moves: RebalanceStateMove[];
  /** why nothing happens, if so */
  note: string;
}

export interface RebalanceStateBlocked {
  server_id: string;
  name: string;
  /** that it should shed and cannot */
  bytes: number;
  why: string;
}

export interface RebalanceStateMove {
  /** 16 hexadecimal digits. */
  handle: string;
  from_server_id: string;
  to_server_id: string;
  length_bytes: number;
  /** decayed reads */
  heat: number;
}

export type RebalanceStatePhase =
  | "PHASE_UNSPECIFIED"
  /** no episode; the numbers are of the last one, if any */
  | "PHASE_IDLE"
  | "PHASE_PLANNING"
  | "PHASE_MOVING";

/** Says that an entry was delivered to a ReplicationTarget. */
export interface Receipt {
  /** may be one that the bucket no longer has */
  target: number;
  /** empty if the destination gave none */
  remote_version_id: string;
  /** it was deliberately not sent */
  skipped: boolean;
  /** how often the background check has had it sent again */
  repairs: number;
}

/**
 * One page of a transfer: all that the source has in a range of entries. The pages take effect together with the
 * last one, whose response covers them all. ABORTED if a page does not continue the previous one.
 */
export interface ReceiveSettingsRequest {
  /** its cluster id. Empty: only asks whether the method may be called */
  source?: string;
  /** absent: from the first */
  after?: StandbyEntryInput;
  /** absent: to the last */
  through?: StandbyEntryInput;
  /** primary keys are among the keys, and only users name their groups */
  identities?: IdentitiesInput;
  buckets?: BucketSettings[];
  /** the policies, groups and users that earlier ranges have left out */
  left_out?: StandbyEntryInput[];
  /** Absent: the first page has no `after`, the last no `through`, and each `after` is the previous `through`. */
  position?: ReceiveSettingsRequestPosition;
  /** instead of all the above */
  bucket_deletion?: ReceiveSettingsRequestBucketDeletion;
}

/**
 * The source has deleted a bucket. Its replicas become retained deleted objects, and the bucket is deleted if it is
 * empty then.
 */
export interface ReceiveSettingsRequestBucketDeletion {
  /** its cluster id */
  source?: string;
  name?: string;
  /** later versions stay */
  unix_ms?: number;
  /** because the source has created it again */
  keeps_bucket?: boolean;
}

export interface ReceiveSettingsRequestPosition {
  /** random, and the same in all its pages */
  transfer?: number;
  /** from 0 */
  index?: number;
  count?: number;
}

export interface ReceiveSettingsResponse {
  /** with the reason */
  left_out: StandbyEntry[];
  /** this store has the same keys as its own, and they can write */
  shared_keys: string[];
  /** send them again when they exist */
  missing_buckets: string[];
  /** if `source` was empty: false if each page takes effect by itself */
  atomic: boolean;
  /** those in use; only if `source` was empty */
  integrations: string[];
  /** send bucket_deletion again */
  deletion_unfinished: boolean;
}

export interface ReclaimSpaceRequest {
  /**
   * Instead, erases what a copy has retained for at least this long, such as "30d" or "0". The response is then
   * empty.
   */
  retained?: string;
  /** with `retained`: only of the buckets of this name */
  bucket?: string;
}

export interface RecordOriginRequest {
  /** of an import, such as its URL; empty: a provisioning file */
  source?: string;
  /** each replaces the one of its name */
  entries?: OriginEntryInput[];
}

export interface RecordOriginResponse {
  /** only for a request with a source and without entries */
  entries: OriginEntry[];
}

/** What the store survives now (docs/recover/findings.md). */
export interface Redundancy {
  /** `headline` and `details` in one line */
  summary: string;
  /** false: `summary` says what is missing */
  known: boolean;
  /** less redundancy than configured, or a failed disk or server */
  degraded: boolean;
  /** How many may be lost at once. Absent if unknown; machine_losses also with one machine. */
  disk_losses?: number;
  directory_losses?: number;
  objects_unavailable: number;
  objects_with_one_copy: number;
  objects_below_wanted: number;
  metadata_disks: string[];
  warnings: string[];
  machine_losses?: number;
  objects_on_one_machine: number;
  /** with two machines: what the loss of each means */
  two_machines: string;
  headline: string;
  details: string[];
  /** "machine" or "zone" */
  failure_domain: string;
}

export interface RegisteredServer {
  /** UUID made at format */
  server_id: string;
  /** dense short number, 1..65535, never reused */
  server_index: number;
  /** host:port of its RPC port */
  address: string;
  /** failure domain; empty counts as a domain of its own, shared by all empty */
  zone: string;
  state: ServerState;
  /** highest registered */
  boot_epoch: number;
  /** For people and gateways; need not be unique. UTF-8 without control characters, at most 256 bytes. */
  name: string;
  /**
   * Nothing is ever placed on it, and it takes no part in repair and rebalancing: a server that somebody else
   * speaks for, whose bytes this cluster cannot reach.
   */
  no_placement: boolean;
  /**
   * Storage classes select a disk by its label, or without one by its media. an operator's; a disk that replaces
   * another inherits it
   */
  label: string;
  /** "ssd" or "hdd", as the kernel reports it; empty: unknown */
  media: string;
}

export interface RemoveBucketRequest {
  bucket?: string;
  /** only for a fork: removes it with all its objects */
  force?: boolean;
}

export interface RemoveBucketResponse {
  bucket: string;
}

export interface RemoveClassRequest {
  name?: string;
}

export interface RemoveDestinationRequest {
  name?: string;
}

export interface RemoveDestinationResponse {
  removed: string;
}

export interface RemoveGroupRequest {
  group?: number;
}

export interface RemoveIntegrationRequest {
  entry?: string;
  /**
   * Although objects need the key service, or the event target has rules or undelivered events. Those objects are
   * unreadable until it is added again; the events are discarded.
   */
  force?: boolean;
}

export interface RemoveIntegrationResponse {
  removed: string;
  warnings: string[];
}

export interface RemoveKeyRequest {
  id?: string;
  /**
   * Also disables the keys that were created with it, directly or not, except the caller's. The key itself may be
   * gone already. Default: true.
   */
  disable_created?: boolean;
}

export interface RemoveKeyResponse {
  /** if `disable_created` is given as true, or a key was disabled */
  created?: RemoveKeyResponseCreated;
}

export interface RemoveKeyResponseCreated {
  /** ids */
  disabled: string[];
}

export interface RemoveKeyResponseCreatedInput {
  /** ids */
  disabled?: string[];
}

export interface RemoveNamedPolicyRequest {
  name?: string;
}

export type RemoveNamedPolicyResponse = Record<string, never>;

export interface RemoveNodeRequest {
  /** name or id */
  node?: string;
  /** do not wait for its data to move, even if some is lost */
  force?: boolean;
}

export interface RemoveOpenIdProviderRequest {
  name?: string;
}

export interface RemoveOpenIdProviderResponse {
  removed: string;
  removed_users: number;
  warnings: string[];
}

export interface RemovePolicyRequest {
  user?: string;
  bucket?: string;
  /** The policy as it was read; empty: none. If it has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: string;
}

export interface RemovePoolServersRequest {
  pool?: string;
  servers?: string[];
}

/** Removes bindings with their rules and what is pending. The destination keeps its objects. */
export interface RemoveReplicationRequest {
  /** or `all` */
  bucket?: string;
  all?: boolean;
  /** empty: any */
  destination?: string;
  /** empty: any */
  remote_bucket?: string;
  /** FAILED_PRECONDITION if the binding has rules */
  only_unused?: boolean;
}

export interface RemoveReplicationResponse {
  removed: ReplicationTarget[];
  /** about changes that had not been delivered */
  warnings: string[];
}

export interface RemoveServersRequest {
  /** at least one; of a replaced disk and its successor, the former */
  servers?: string[];
  /** even if data is lost */
  force?: boolean;
}

/** Either `waiting` or the other fields are set. */
export interface RemoveServersResponse {
  waiting: string;
  /** has been removed */
  server_id: string;
  name: string;
  cost?: CheckRemovalResponse;
}

export interface RemoveSnapshotRequest {
  bucket?: string;
  name?: string;
}

export interface RemoveSnapshotResponse {
  removed: string;
  /** that showed it */
  removed_views: string[];
}

export interface RemoveUserGroupRequest {
  name?: string;
}

export type RemoveUserGroupResponse = Record<string, never>;

export interface RemoveUserRequest {
  name?: string;
}

export interface RemoveUserResponse {
  removed: string;
}

export interface RemoveViewRequest {
  name?: string;
}

export interface RemoveViewResponse {
  removed: string;
}

export interface RemoveWebhookRequest {
  name?: string;
  /** although buckets use it; its events are discarded */
  force?: boolean;
}

export interface RemoveWebhookResponse {
  removed: string;
  discarded_events: number;
}

export type RepairAllRequest = Record<string, never>;

export type RepairAllResponse = Record<string, never>;

export interface RepairState {
  /** no replica counts or is expected */
  chunks_lost: number;
  /** of those that want more */
  chunks_one_left: number;
  chunks_two_left: number;
  chunks_more_left: number;
  /** that repair has to write */
  bytes_short: number;
  /** more replicas than wanted */
  chunks_surplus: number;
  copies_under_way: number;
  /** in this leader's term */
  copies_done: number;
  copies_failed: number;
  bytes_copied: number;
  /** over the last seconds */
  bytes_per_second: number;
  /** -1: unknown */
  eta_ms: number;
  /** not judged yet: servers have not reported them */
  shards_unsettled: number;
  /** many servers fell silent together */
  only_last_copies: boolean;
  only_last_copies_ends_ms: number;
  /** why some chunks cannot be repaired now, with their number */
  blocked: string[];
  /** enough replicas, and a damaged one beside them that is to go */
  chunks_damaged: number;
  /** enough replicas, in fewer zones than there could be */
  chunks_misplaced: number;
  /** What is kept since an old copy of this group's metadata was brought back, for people; empty: nothing. */
  quarantined: string;
  /** of those replicas, on live servers */
  quarantined_bytes: number;
}

export interface ReplicationProgress {
  bucket: string;
  destination: string;
  remote_bucket: string;
  /**
   * The first that applies of "paused" (no rule is enabled), "failing", "differs", "first_copy", "pending" and
   * "complete".
   */
  state: string;
  /** Every change that was acknowledged up to this time has arrived. Absent during the first copy. */
  complete_unix_ms?: number;
  /** with the failing ones; during the first copy, those found so far */
  pending_keys: number;
  pending_bytes: number;
  failing_keys: number;
  /** of the oldest undelivered change; 0: none */
  oldest_unix_ms: number;
  /** up to 10, if requested */
  failures: ReplicationProgressFailure[];
  /** if requested: why the remote bucket cannot be reached now */
  destination_error: string;
  /** not in WaitForReplication */
  limitations: CopyLimitation[];
  /** absent before the first check */
  check?: CopyCheck;
}

export interface ReplicationProgressFailure {
  /** without the bucket */
  key: string;
  error: string;
  since_unix_ms: number;
  attempts: number;
}

/** Of an entry, over all targets that select it. */
export type ReplicationState =
  /** there is none, or all have skipped it */
  | "REPLICATION_STATE_UNSPECIFIED"
  | "REPLICATION_STATE_COMPLETED"
  | "REPLICATION_STATE_PENDING"
  /** pending, and its key is failing */
  | "REPLICATION_STATE_FAILED";

export interface ReplicationStatus {
  /** those with rules */
  targets: ReplicationProgress[];
  /** when it was measured */
  unix_ms: number;
  /** the earliest of all targets; absent if any has none, or there is none */
  complete_unix_ms?: number;
  /** these three are sums */
  pending_keys: number;
  pending_bytes: number;
  failing_keys: number;
  warnings: string[];
  /** one for each rule for all buckets, unless a bucket was selected */
  settings: SettingsProgress[];
  /** Of this store as a copy; not in WaitForReplication. */
  sources: CopySource[];
  promoted: boolean;
  /** that were deleted at a source, and can be restored here */
  retained_objects: number;
  /** of one copy of them */
  retained_bytes: number;
}

/** A bucket's binding to a bucket of a destination, with its rules. */
export interface ReplicationTarget {
  bucket: string;
  destination: string;
  remote_bucket: string;
  /** for PutBucketReplication */
  arn: string;
  /** it belongs to a rule for all buckets; without rules, the bucket is excluded from that */
  all: boolean;
  /** an administrator has allowed them */
  permanent_deletes: boolean;
  rules: ReplicationTargetRule[];
}

export interface ReplicationTargetRule {
  id: string;
  enabled: boolean;
  priority: number;
  prefix: string;
  /** KEY=VALUE */
  tags: string[];
  delete_markers: boolean;
  /** requested; effective only with permanent_deletes */
  version_deletes: boolean;
  existing_objects: boolean;
}

export interface ReportUsageRequest {
  /** "bucket", "user", "key" or "tag"; empty: "bucket" */
  by?: string;
  /** with "tag": only the bucket tags with this key; empty: all */
  tag?: string;
  /** The range is widened to whole intervals. 0: 30 days before the end */
  since_unix_ms?: number;
  /** 0: now */
  until_unix_ms?: number;
  /** "hour" or "day", in UTC. Empty: hours if they are kept for the whole range. */
  interval?: string;
  /** only the row with this name */
  name?: string;
}

export interface ResetRecordRequest {
  /** as the finding names it, such as ".ballast/s3/buckets/photos" */
  key?: string;
}

export interface ResetRecordResponse {
  /** one line: the subject's state now, and what to do next */
  outcome: string;
}

export interface RestartNodesRequest {
  dry_run?: boolean;
}

export type RestartNodesResponse = Record<string, never>;

export interface Retention {
  mode: RetentionMode;
  /** before the year 10000; 0 with RETENTION_MODE_UNSPECIFIED */
  until_unix_ms: number;
}

export type RetentionMode =
  /** no retention */
  | "RETENTION_MODE_UNSPECIFIED"
  /** yields to bypass_governance */
  | "RETENTION_MODE_GOVERNANCE"
  /** can only be extended */
  | "RETENTION_MODE_COMPLIANCE";

export interface ReturnFromCopyRequest {
  options?: SwitchOptions;
}

export interface RevokeCredentialsRequest {
  id?: string;
  /** also if the id is not listed: after a restore, credentials issued after the backup */
  force?: boolean;
}

export interface RevokeCredentialsResponse {
  revoked: string;
}

export interface RewindRequest {
  /** BUCKET or BUCKET/PREFIX */
  target?: string;
  /** in the past; required without `snapshot` */
  to_unix_ms?: number;
  dry_run?: boolean;
  /** the name of one of the bucket's snapshots */
  snapshot?: string;
}

export interface RewindResponse {
  /** Excludes `progress`, `result`. */
  change?: RewindResponseChange;
  /** Excludes `change`, `result`. */
  progress?: RewindResponseTotals;
  /** the last response. Excludes `change`, `progress`. */
  result?: RewindResponseTotals;
}

export interface RewindResponseChange {
  key: string;
  /** "restore" or "delete"; absent with an error */
  action?: string;
  /** that was restored; absent in an unversioned bucket */
  version_id?: string;
  error?: AdminError;
}

export interface RewindResponseTotals {
  examined: number;
  restored: number;
  deleted: number;
  /** only in the result */
  unchanged: number;
  failed: number;
  copied_bytes: number;
}

export interface RotateEncryptionRequest {
  /**
   * Its first key wraps the ring from now on. It must also hold the present master key, unless that is the sealing
   * key. Absent: the present master key. A ring leaves Vault only by one of the flags below.
   */
  key_file?: KeyFile;
  /** replaces an earlier sealing key with the present one */
  to_sealing_key?: boolean;
  /** wrap the ring and all named keys with Vault; `key_file` only opens them */
  to_vault?: boolean;
  /** `key_file` wraps all that Vault wraps now */
  from_vault?: boolean;
}

export interface RotateKeysRequest {
  /** the phase to end; unspecified: begin a rotation */
  from_phase?: RotationPhase;
  /** do not wait for clients and administrators to renew their credentials */
  force?: boolean;
}

/**
 * What servers do in each phase of a rotation. A phase ends when all have reported it. Stable numbers: they are
 * stored.
 */
export type RotationPhase =
  /** no rotation is in progress */
  | "ROTATION_PHASE_UNSPECIFIED"
  /** store a new private key, and report its public key */
  | "ROTATION_PHASE_PREPARING"
  /** trust both authorities */
  | "ROTATION_PHASE_TRUSTING"
  /** use the new private key, with a certificate of the new authority */
  | "ROTATION_PHASE_SWITCHING"
  /** refuse the old authority, then store the new sealing key */
  | "ROTATION_PHASE_RETIRING"
  /** encrypt with the new sealing key */
  | "ROTATION_PHASE_SEALING";

export interface RouteKeysRequest {
  pool?: string;
  /** at most 1000 */
  keys?: string[];
  /** servers for each key: its owner, then the fallbacks; 0: one */
  count?: number;
}

export interface RouteKeysResponse {
  /** in the order of `keys` */
  routes: RouteResponse[];
}

export interface RouteResponse {
  /** the owner first, then where to go when it is away */
  servers: string[];
  pool_version: number;
}

export interface RunSwitchStepRequest {
  step?: RunSwitchStepRequestStep;
  /** ABORTED unless the record has it */
  revision?: number;
  command?: string;
  peer?: string;
  /** with BEGIN and YIELD */
  destination?: string;
  /** with REVERSE and PROMOTE */
  rule?: SwitchRuleInput;
  /** With BEGIN and CONNECT: how to reach the store where the command runs. Empty: as before. Never logged. */
  url?: string;
  /** Never logged. */
  authorities?: string;
  /** With CONNECT. Never logged. */
  secret_access_key?: string;
  allow_plaintext?: boolean;
  dry_run?: boolean;
}

export type RunSwitchStepRequestStep =
  | "STEP_UNSPECIFIED"
  | "STEP_BEGIN"
  /** the other store's part of STEP_BEGIN */
  | "STEP_CONNECT"
  | "STEP_YIELD"
  | "STEP_REJOIN"
  | "STEP_REVERSE"
  | "STEP_CATCH_UP"
  | "STEP_RELEASE"
  | "STEP_REOPEN"
  | "STEP_RETIRE"
  | "STEP_PROMOTE"
  | "STEP_STAND_BY"
  | "STEP_END";

export interface SecureRequest {
  stop?: SecureRequestStop;
  /** lock out servers that are down */
  force?: boolean;
  /** of servers, 10 s to 10 years; 0: unchanged */
  certificate_lifetime_ms?: number;
}

export type SecureRequestStop =
  /** when plain text is refused */
  | "STOP_UNSPECIFIED"
  /** when certificates can be issued */
  | "STOP_ENROLLED"
  /** when servers use TLS, and still accept plain text */
  | "STOP_PREPARED";

export interface SecureResponse {
  /** plain text is refused */
  secured: boolean;
}

export interface Security {
  /** "open", "enrolling", "encrypting" or "enforced" */
  mode: string;
  /** plain-text callers of any user and machine are served */
  accepts_anyone: boolean;
  warning: string;
}

/** Stable numbers: they are stored. */
export type SecurityMode =
  /** a cluster that names no mode is open */
  | "SECURITY_MODE_UNSPECIFIED"
  /** plain text, no authority */
  | "SECURITY_MODE_OPEN"
  /** servers obtain certificates and also accept TLS */
  | "SECURITY_MODE_ENROLLING"
  /** servers connect with TLS and still accept plain text */
  | "SECURITY_MODE_ENCRYPTING"
  /** plain text only from the server's own user and root */
  | "SECURITY_MODE_ENFORCED";

export interface Server {
  registered?: RegisteredServer;
  /** absent if no master has reported on it */
  status?: ServerStatus;
}

export type ServerState =
  | "SERVER_STATE_UNSPECIFIED"
  | "SERVER_STATE_ACTIVE"
  /** gets no new replicas; existing ones are moved away */
  | "SERVER_STATE_DRAINING"
  /** its replicas do not count; refused until an operator sets another state */
  | "SERVER_STATE_REMOVED";

export interface ServerStatus {
  server_id: string;
  server_index: number;
  address: string;
  zone: string;
  liveness: Liveness;
  /** ballast.v1.ServerState */
  admin_state: number;
  capacity_bytes: number;
  used_bytes: number;
  /** 0..100 */
  utilization_pct: number;
  /** replicas reported by it, all groups */
  chunk_count: number;
  /** -1: never heard */
  last_heartbeat_ms_ago: number;
  /** "ok" or the server's own words */
  health: string;
  boot_epoch: number;
  /** its start-up scan is still running */
  loading: boolean;
  /** handles this group cannot account for */
  quarantined_count: number;
  /** as registered; may be empty */
  name: string;
  /** as registered */
  no_placement: boolean;
  /** as in Heartbeat; 0: unknown */
  device_id: number;
  /** as in Heartbeat */
  available_bytes?: number;
  /** a write has just failed on it, so new chunks may do without it */
  fails_writes: boolean;
  /**
   * An estimate of the part of used_bytes that only default undo windows and the grace period hold. Writes take it
   * when they need it. A master reports that of its group, and the admin service the sum.
   */
  deleted_bytes: number;
  /** as in Heartbeat */
  compacting_bytes: number;
  /** as in Heartbeat */
  chunk_bytes?: number;
  /** as in Heartbeat */
  garbage_bytes: number;
}

export interface ServerUtilization {
  server_id: string;
  name: string;
  /** 0..100, as the server said */
  utilization_pct: number;
}

export interface SetBucketClassRequest {
  bucket?: string;
  /** such as "STANDARD_IA" */
  storage_class?: string;
  /** As it was read. If its class has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: BucketInput;
}

export interface SetBucketCompressionRequest {
  bucket?: string;
  /** "on", "off", or "default" to follow the store */
  compression?: string;
  /** As it was read. If its compression has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: BucketInput;
}

export interface SetBucketLimitsRequest {
  bucket?: string;
  /** at least one of its fields is required */
  limits?: RateLimitsInput;
  /** As it was read. If its limits have changed since, the call fails with FAILED_PRECONDITION. */
  edited?: BucketInput;
}

export interface SetBucketSettingRequest {
  bucket?: string;
  /** as in BucketSetting */
  setting?: string;
  /** replaces the stored one. One is required. Excludes `remove`. */
  document?: string;
  /** One is required. Excludes `document`. */
  remove?: boolean;
}

export interface SetClassRequest {
  /** replaces the class's present one */
  definition?: ClassDefinitionInput;
  /** As it was read; empty for a new class. If it has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: ClassDefinitionInput;
}

export interface SetDestinationRequest {
  name?: string;
  settings?: DestinationSettings;
  /** tests again what it lacks */
  probe?: boolean;
  /** As it was read. If its settings have changed since, the call fails with FAILED_PRECONDITION. */
  edited?: DestinationInput;
}

export interface SetGroupWeightRequest {
  group?: number;
  /** 1 to 1000 */
  weight?: number;
}

export interface SetPolicyRequest {
  user?: string;
  bucket?: string;
  /** JSON */
  policy?: string;
  /** The policy as it was read; empty: none. If it has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: string;
}

export interface SetProtectionRequest {
  /** absent: the store's default */
  bucket?: string;
  /** lost disks or machines, 0 to 4 */
  survive?: number;
  /** "compact", "auto", "off" or "K+M" */
  erasure?: string;
  /** instead of the two: the bucket follows the default again */
  inherit?: boolean;
}

export interface SetQuotaRequest {
  bucket?: string;
  /** 0: none. One is required. Excludes `quota`. */
  quota_bytes?: number;
  /** such as "500GiB", or "none". One is required. Excludes `quota_bytes`. */
  quota?: string;
  /** As it was read. If its quota has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: BucketInput;
}

export interface SetReplicasRequest {
  /** an object; or a prefix, if it ends with "/" and names no stored data */
  key?: string;
  /** treat `key` as a prefix in any case */
  prefix?: boolean;
  /** 1 to 5; 0: follow the store's setting */
  replicas?: number;
}

export interface SetReplicasResponse {
  /** `key` was treated as a prefix */
  prefix: boolean;
  /** that have the new count */
  objects: number;
  /** skipped: they are stored with the metadata */
  inline_objects: number;
}

export interface SetUndoWindowRequest {
  bucket?: string;
  /** up to 366 days. One is required. Excludes `window`. */
  window_ms?: number;
  /** such as "12h" or "7d", "0", or "default". One is required. Excludes `window_ms`. */
  window?: string;
  /** As it was read. If the window has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: UndoStateInput;
}

export interface SetUserLimitsRequest {
  name?: string;
  /** at least one of its fields is required */
  limits?: RateLimitsInput;
  /** As it was read. If its limits have changed since, the call fails with FAILED_PRECONDITION. */
  edited?: UserInput;
}

/** Cluster settings, one set for all. Masters and chunk servers get them by Watch. */
export interface Settings {
  /** wanted replicas of objects that name none; 1..5, default 3 */
  default_replicas: number;
  /** durable replicas a write needs; 1..default, default 2 */
  min_replicas: number;
  /** values up to this size live in the metadata; 0..65536, default 4096 */
  inline_bytes: number;
  /** 100..60000, default 5000; dead after 3 missed */
  heartbeat_interval_ms: number;
  /** 1000..86400000, default 3600000 (1 h) */
  draft_expiry_ms: number;
  /** doomed chunks stay readable; 0..86400000, default 600000 (10 min) */
  grace_ms: number;
  /** 1000..86400000, default 3600000 (1 h) */
  session_idle_ms: number;
  /** MB/s (10^6 bytes/s) of repair that one server receives, and that one sends; 0 = no limit; default 1000. */
  repair_server_mbps: number;
  /** MB/s of repair in the whole cluster; 0 = no limit, the default. */
  repair_total_mbps: number;
  /** as repair_server_mbps, for rebalancing, draining and requested moves; default 50. */
  rebalance_server_mbps: number;
  /** as repair_total_mbps, for these. */
  rebalance_total_mbps: number;
  /** 1: rebalance in the background when a server is beyond the threshold (the default); 2: only when asked. */
  rebalance_auto: number;
  /** every chunk is read and checked within so many days; 1..365, default 7. */
  scrub_days: number;
  /** By bucket, the store's first; at most 1000. Empty until one is set, and never again afterwards. */
  protections: Protection[];
  /** The number of master groups in a cluster of ballastd, 1..64; 0, the default: it follows the machines. */
  master_groups: number;
  /** Of new objects, unless their bucket has its own setting. Unspecified, as in an upgraded store: off. */
  compression: Compression;
  /** those that are defined, by name */
  classes: ClassRule[];
}

/** At the source: the state of the identities and bucket settings at one destination. */
export interface SettingsProgress {
  destination: string;
  /** "complete", "pending", "failing", or "unsupported" if it is not a Ballast */
  state: string;
  /** of the last attempt */
  error: string;
  /** about entries that were left out */
  warnings: string[];
  /**
   * Of the sealed description, from which `ballast replicate restore` rebuilds the store. The states are the same;
   * "unsupported" means that this store cannot write one yet.
   */
  description_state: string;
  description_error: string;
  /** a restore has every earlier change; 0: none. If unsupported: the last attempt */
  description_unix_ms: number;
}

export interface ShardChange {
  /** that has the change */
  config_version: number;
  warnings: string[];
}

export interface ShardExplanation {
  shard: number;
  /** 0: nobody says so */
  serving_group: number;
  /** that group got it by this configuration */
  since_version: number;
  object_count: number;
  chunk_count: number;
  /** Clients fill these in, since no group knows both. by the newest configuration */
  owner_group: number;
  /** absent: it is where it belongs */
  moving?: MigrationInfo;
}

export interface ShardMap {
  /** 0: no group has joined */
  config_version: number;
  groups: ShardMapGroup[];
  shards: ShardMapShard[];
}

export interface ShardMapGroup {
  group_id: number;
  shard_count: number;
  weight: number;
  masters: MasterAddress[];
  leaving: boolean;
  shards_coming: number;
  shards_going: number;
}

export interface ShardMapShard {
  shard: number;
  group_id: number;
  /** until it has migrated */
  from_group?: number;
}

export interface ShowConfigRequest {
  /** SUBSYSTEM or SUBSYSTEM:TARGET; empty: all */
  entry?: string;
  with_secrets?: boolean;
}

export interface ShowConfigResponse {
  text: string;
}

/** The state of a bucket at one moment. The versions that it shows cannot be deleted. */
export interface Snapshot {
  bucket: string;
  name: string;
  created_unix_ms: number;
  /** the bucket name under which S3 clients read it: BUCKET--snap-NAME */
  view: string;
  /** What it shows and is no longer current, as one copy. Several snapshots may hold the same version. */
  held_versions: number;
  held_bytes: number;
  /** the bucket that inherits from it; it ends with that fork */
  fork?: string;
}

/**
 * What the store holds (docs/operations/redundancy.md#space). Sizes are those of one copy before compression, as in
 * Bucket. The store's own records are not counted.
 */
export interface Space {
  /** absent if they could not be listed in time */
  buckets?: number;
  /** current versions, also of keys outside buckets */
  objects: number;
  object_bytes: number;
  noncurrent_versions: number;
  noncurrent_bytes: number;
  /** deleted or replaced, and restorable; also those of deleted buckets */
  undo_objects: number;
  undo_bytes: number;
  /** multipart uploads that are not completed */
  uploads: number;
  /** of those, and of other unfinished writes */
  upload_bytes: number;
  /** Of `objects`: those whose key has no slash. If there are any, object_bytes is a lower bound. */
  unsized_objects: number;
  /** absent until every disk in service has reported its chunks' size */
  disks?: DiskUse;
}

/** Entries are ordered by kind, in the order given here, and then by name. */
export interface StandbyEntry {
  /** "policy", "group", "mapping", "user", "key" or "bucket" */
  kind: string;
  name: string;
  /** only in responses */
  detail: string;
}

/** Entries are ordered by kind, in the order given here, and then by name. */
export interface StandbyEntryInput {
  /** "policy", "group", "mapping", "user", "key" or "bucket" */
  kind?: string;
  name?: string;
  /** only in responses */
  detail?: string;
}

export type StartRebalanceRequest = Record<string, never>;

export type StopRebalanceRequest = Record<string, never>;

/** For every bucket, also later ones. */
export interface StoreReplicationRule {
  destination: string;
  permanent_deletes: boolean;
  only_new: boolean;
  remote_prefix: string;
}

/** The size of one copy of all versions and parts in a storage class, before compression. */
export interface StoredBytes {
  /** such as "STANDARD" */
  storage_class: string;
  size_bytes: number;
}

export interface SwitchOptions {
  /** empty: the only one with a rule for all buckets */
  destination?: string;
  /** An unrestricted key of the other store's own. It is not stored. Not needed to cancel a switch. */
  access_key_id?: string;
  /** Never logged. */
  secret_access_key?: string;
  /** at which the other store reaches this one; empty: as last time. Never logged. */
  url?: string;
  /** PEM for `url`; empty: the system's. Never logged. */
  authorities?: string;
  dry_run?: boolean;
  cancel?: boolean;
  /** stop after this many; 0: no limit */
  steps?: number;
}

/** Each message has what is new, so merging them gives the whole report. An empty one is a keepalive. */
export interface SwitchProgress {
  /** that begin, or with dry_run would be run */
  steps: string[];
  /** of keys and buckets, by the promotion */
  changes: string[];
  warnings: string[];
  unsent: SwitchProgressUnsentWrite[];
  /** also those of interrupted calls */
  unsent_writes: number;
  /** for how long this call had both stores refuse writes */
  refused_ms: number;
  /** of TakeOver: all changes up to this time are here */
  complete_unix_ms?: number;
  /** in the last message: "done", "cancelled", "unfinished" or "dry_run" */
  result: string;
}

export interface SwitchProgressUnsentWrite {
  /** BUCKET/KEY */
  key: string;
  /** for Undelete; empty: it stays in place, because a lock or snapshot holds it */
  id: string;
}

/** What a store records of its role (replication/FORMATS.md). */
export interface SwitchRecord {
  phase: SwitchRecordPhase;
  /** grows with each step */
  revision: number;
  /** "switch", "return" or "takeover" while one is unfinished at this store */
  command: string;
  /** the other store's cluster id */
  peer: string;
  /** its name in this store */
  destination: string;
  /** that this store had, and gets back */
  rule?: SwitchRule;
  /** at which the peer reaches this store */
  url: string;
  /** PEM, for that URL */
  authorities: string;
  /** the clusters from which this store has taken over */
  replaced: string[];
  /** that may not have been the source's at the promotion */
  own_buckets: string[];
  /** at the takeover; absent: unknown */
  complete_unix_ms?: number;
  /** that the current `return` has found */
  unsent_writes: number;
}

export type SwitchRecordPhase =
  /** it accepts writes */
  | "PHASE_UNSPECIFIED"
  /** it accepts writes, and its copy has caught up */
  | "PHASE_READY"
  /** it may refuse writes, and may accept them again */
  | "PHASE_PAUSED"
  /** it refuses writes, and the peer has all */
  | "PHASE_RELEASED"
  /** also, it has no rule and is demoted */
  | "PHASE_RETIRED"
  /** it is the peer's copy */
  | "PHASE_STANDBY"
  | "PHASE_PROMOTING"
  /** the peer has taken over; it may have unsent writes */
  | "PHASE_REPLACED";

/** A rule for all buckets. */
export interface SwitchRule {
  permanent_deletes: boolean;
  only_new: boolean;
  excluded_buckets: string[];
  /** covered, but never sent, as with suspended versioning */
  unstarted_buckets: string[];
  /** with only_new: older objects were not sent */
  since_unix_ms: number;
}

/** A rule for all buckets. */
export interface SwitchRuleInput {
  permanent_deletes?: boolean;
  only_new?: boolean;
  excluded_buckets?: string[];
  /** covered, but never sent, as with suspended versioning */
  unstarted_buckets?: string[];
  /** with only_new: older objects were not sent */
  since_unix_ms?: number;
}

export interface SwitchState {
  cluster_id: string;
  record?: SwitchRecord;
  promoted: boolean;
  /** absent: it has none for the destination */
  rule?: SwitchRule;
  buckets: string[];
  versioned_buckets: string[];
  /** the caller's key is unrestricted, and did not come from a source */
  caller_is_owner: boolean;
  /** those in use */
  integrations: string[];
}

export interface SwitchToCopyRequest {
  options?: SwitchOptions;
}

export interface TakeOverRequest {
  dry_run?: boolean;
  /** also if the copy is not known to be complete up to any time */
  allow_incomplete?: boolean;
}

export interface TestIntegrationRequest {
  entry?: string;
  /** changes to try, as in PutIntegrationRequest. Never logged. */
  values?: IntegrationValueInput[];
  replace?: boolean;
}

export interface TestIntegrationResponse {
  ok: boolean;
  verified: string[];
  /** unless `ok` */
  problem: string;
  /** the name of the host that has connected */
  tested_from: string;
  /** such as failures that other machines report */
  warnings: string[];
}

export interface TraceRequest {
  /** empty: any */
  bucket?: string;
  /** of the key */
  prefix?: string;
  /** only requests that failed */
  errors?: boolean;
  slower_than_ms?: number;
  /** also the requests of the other nodes that the cluster has at the start */
  all_nodes?: boolean;
  /** begins with the last 1,000 failed requests of each node, except those with status 404 */
  recent?: boolean;
}

/** A line of the access log (docs/operations/monitoring.md#logs-and-traces). */
export interface TraceResponse {
  time: string;
  /** "request", "lines_lost" with `count`, or "keepalive" */
  event: string;
  id: string;
  origin: string;
  operation: string;
  method: string;
  bucket: string;
  key: string;
  version_id: string;
  detail: string;
  status: number;
  error: string;
  duration_us: number;
  received_bytes: number;
  sent_bytes: number;
  peer: string;
  access_key: string;
  account: string;
  user_agent: string;
  truncated: boolean;
  count: number;
  admin_method: string;
  reason: string;
  /** with `all_nodes`, the name of the sender; empty: the called server */
  node: string;
  /** in a keepalive: why `node` cannot be followed; it is retried */
  node_error: string;
}

/** S3 requests. Each counts in the interval in which it ends. */
export interface Traffic {
  requests: number;
  /** of `requests`: with a status of 400 to 499 */
  client_errors: number;
  /** of `requests`: with a status of 500 or more */
  server_errors: number;
  /** of the requests' bodies */
  received_bytes: number;
  /** of the responses' bodies */
  sent_bytes: number;
}

export interface UndeleteRequest {
  /** These four as in ListDeletedObjectsRequest. A deleted bucket is restored first. */
  target?: string;
  exact?: boolean;
  since_unix_ms?: number;
  bucket_id?: string;
  /** with `exact`: this DeletedObject; empty: the content that was deleted last */
  id?: string;
  /** also where the key has an object now */
  overwrite?: boolean;
  /** also what lifecycle rules removed; implied by `exact` */
  expired?: boolean;
  /** of a key whose versions were all deleted permanently; otherwise its newest */
  all_versions?: boolean;
  dry_run?: boolean;
}

export interface UndeleteResponse {
  /** was restored; the first response. Excludes `change`, `progress`, `result`, `warning`. */
  bucket?: DeletedBucket;
  /** Excludes `bucket`, `progress`, `result`, `warning`. */
  change?: UndeleteResponseChange;
  /** Excludes `bucket`, `change`, `result`, `warning`. */
  progress?: UndeleteResponseTotals;
  /** the last response. Excludes `bucket`, `change`, `progress`, `warning`. */
  result?: UndeleteResponseTotals;
  /** Excludes `bucket`, `change`, `progress`, `result`. */
  warning?: string;
}

export interface UndeleteResponseChange {
  key: string;
  /** "restore", or "skip" for a deleted object whose key has another object now; absent with an error. */
  action?: string;
  /** of the DeletedObject that was restored */
  id?: string;
  /** of the version that was restored from behind a delete marker */
  version_id?: string;
  error?: AdminError;
}

export interface UndeleteResponseTotals {
  /** keys with something deleted or replaced */
  examined: number;
  restored: number;
  skipped: number;
  failed: number;
  restored_bytes: number;
}

/** A bucket's undo window, and what it holds. */
export interface UndoState {
  /** 0: deleted and replaced objects are erased at once */
  window_ms: number;
  /** the window follows the cluster's setting `grace` */
  is_default: boolean;
  /**
   * Everything that was removed after this time can be restored. It is later than the start of the window if the
   * bucket is younger, the window was raised, or space was needed.
   */
  complete_from_unix_ms: number;
  /** Also those of a deleted bucket of the same name. Sizes are those of one copy. */
  deleted_objects: number;
  deleted_bytes: number;
}

/** A bucket's undo window, and what it holds. */
export interface UndoStateInput {
  /** 0: deleted and replaced objects are erased at once */
  window_ms?: number;
  /** the window follows the cluster's setting `grace` */
  is_default?: boolean;
  /**
   * Everything that was removed after this time can be restored. It is later than the start of the window if the
   * bucket is younger, the window was raised, or space was needed.
   */
  complete_from_unix_ms?: number;
  /** Also those of a deleted bucket of the same name. Sizes are those of one copy. */
  deleted_objects?: number;
  deleted_bytes?: number;
}

export interface UndrainPoolServersRequest {
  pool?: string;
  servers?: string[];
}

export interface UndrainServersRequest {
  /** at least one */
  servers?: string[];
}

/** An absent field stays as it is. */
export interface UpdateKeyRequest {
  id?: string;
  disabled?: boolean;
  /** ends the key's sessions. Never logged. */
  secret?: string;
  name?: string;
  description?: string;
  /** empty: none */
  policy?: string;
  /** 0: never. Excludes `expires`. */
  expires_unix_ms?: number;
  /** as in CreateKeyRequest, or "never". Excludes `expires_unix_ms`. */
  expires?: string;
  /** with `disabled`; as in RemoveKeyRequest */
  disable_created?: boolean;
  read_only?: boolean;
  /** without names: all */
  buckets?: IdentitiesNamesInput;
  /** As it was read. If the key has changed since, the call fails with FAILED_PRECONDITION. */
  edited?: AccessKeyInput;
}

export interface UpdateSettingsRequest {
  default_replicas?: number;
  min_replicas?: number;
  inline_bytes?: number;
  heartbeat_interval_ms?: number;
  draft_expiry_ms?: number;
  grace_ms?: number;
  session_idle_ms?: number;
  repair_server_mbps?: number;
  repair_total_mbps?: number;
  rebalance_server_mbps?: number;
  rebalance_total_mbps?: number;
  rebalance_auto?: number;
  scrub_days?: number;
  /** These two require feature level 5. */
  set_protection?: ProtectionInput;
  /** of this bucket, which then follows the store */
  remove_protection?: string;
  /** requires feature level 10 */
  master_groups?: number;
  /** requires feature level 13; unspecified: unchanged */
  compression?: Compression;
  /** These two require feature level 14. */
  set_class?: ClassRuleInput;
  /** its objects are then stored as STANDARD */
  remove_class?: string;
}

/** An absent field stays as it is. */
export interface UpdateUserRequest {
  name?: string;
  disabled?: boolean;
  display_name?: string;
  create_buckets?: boolean;
  manage_keys?: boolean;
  minio_rules?: boolean;
  /** of the primary key, which is created if missing. Never logged. */
  secret?: string;
  /**
   * As it was read. If its settings, policies, groups or limits have changed since, the call fails with
   * FAILED_PRECONDITION.
   */
  edited?: UserInput;
}

/** The sum of the rows in one hour or day. */
export interface UsageInterval {
  begin_unix_ms: number;
  traffic?: Traffic;
  /** at its end; absent if they were not measured */
  stored_bytes?: number;
}

export interface UsageReport {
  since_unix_ms: number;
  until_unix_ms: number;
  /** "hour" or "day" */
  interval: string;
  /** by name */
  rows: UsageRow[];
  /** all of the range, oldest first */
  intervals: UsageInterval[];
  /** it has only the caller's buckets and keys */
  own_only: boolean;
  /** whose usage is missing from the report */
  unreadable_records: number;
}

export interface UsageRow {
  /**
   * Of a bucket, user or access key, or a tag's KEY=VALUE. Empty: anonymous requests, requests without an access
   * key, or buckets without the tag. "*": those that did not fit into a record.
   */
  name: string;
  /** the latest owner of the bucket or key; empty for a user or tag */
  user: string;
  traffic?: Traffic;
  /** At the end of the range. A user has those of its buckets, and a key has none. */
  stored_bytes: number;
  /** their sum is stored_bytes */
  classes: StoredBytes[];
  /** of stored_bytes, since the first measurement in the range */
  growth_bytes: number;
  /** of the measurements at the ends of the intervals */
  average_stored_bytes: number;
}

export interface User {
  name: string;
  display_name: string;
  email: string;
  creates_buckets: boolean;
  has_policy: boolean;
  created_unix_ms: number;
  /** that the user owns */
  buckets: string[];
  /** only from ListUsers */
  rights: BucketRights[];
  /** none of the user's keys and sessions works */
  disabled: boolean;
  /** the attached named policies */
  policies: string[];
  groups: string[];
  /** the user may create, change and remove keys of their own */
  manages_keys: boolean;
  /**
   * Only the user's policies give rights, they are read as MinIO reads them, and what the user creates belongs to
   * the store.
   */
  minio_rules: boolean;
  /** the OpenID provider whose login created the user */
  provider?: string;
  /** the user's id there */
  subject?: string;
  /** absent: none */
  limits?: RateLimits;
  /**
   * Whether creates_buckets or a policy lets the user create a bucket of some name. Only from GetUser, UpdateUser,
   * and ListUsers with rights.
   */
  may_create_buckets?: boolean;
}

export interface UserGroup {
  name: string;
  /** its policies do not count */
  disabled: boolean;
  members: string[];
  policies: string[];
  created_unix_ms: number;
}

export interface UserGroupInput {
  name?: string;
  /** its policies do not count */
  disabled?: boolean;
  members?: string[];
  policies?: string[];
  created_unix_ms?: number;
}

export interface UserInput {
  name?: string;
  display_name?: string;
  email?: string;
  creates_buckets?: boolean;
  has_policy?: boolean;
  created_unix_ms?: number;
  /** that the user owns */
  buckets?: string[];
  /** only from ListUsers */
  rights?: BucketRightsInput[];
  /** none of the user's keys and sessions works */
  disabled?: boolean;
  /** the attached named policies */
  policies?: string[];
  groups?: string[];
  /** the user may create, change and remove keys of their own */
  manages_keys?: boolean;
  /**
   * Only the user's policies give rights, they are read as MinIO reads them, and what the user creates belongs to
   * the store.
   */
  minio_rules?: boolean;
  /** the OpenID provider whose login created the user */
  provider?: string;
  /** the user's id there */
  subject?: string;
  /** absent: none */
  limits?: RateLimitsInput;
  /**
   * Whether creates_buckets or a policy lets the user create a bucket of some name. Only from GetUser, UpdateUser,
   * and ListUsers with rights.
   */
  may_create_buckets?: boolean;
}

/** A name and value kept with an object for its user. Together <= 8 KiB an object, names unique, in the order given. */
export interface UserMetadata {
  name: string;
  value: string;
}

export interface VerifyReplicationRequest {
  /** empty: all */
  bucket?: string;
  /** empty: all */
  destination?: string;
  /** what is missing or differs is sent again; nothing is deleted */
  repair?: boolean;
  /** also compares the data of every version */
  read_data?: boolean;
  /** a missing or different key does not withdraw complete_unix_ms */
  keep_complete?: boolean;
}

/** Counts are of one target, so far. Its last message has `done`. */
export interface VerifyReplicationResponse {
  bucket: string;
  destination: string;
  remote_bucket: string;
  /** new since the previous message */
  differences: VerifyReplicationResponseDifference[];
  /** compared */
  keys: number;
  /** not compared, because changes are in flight */
  pending_keys: number;
  missing_keys: number;
  different_keys: number;
  extra_keys: number;
  /** that were made pending again */
  repaired_keys: number;
  done: boolean;
  /** from the destination */
  read_bytes: number;
  /** whose data a side did not provide, such as from an archive */
  unread_keys: number;
}

export interface VerifyReplicationResponseDifference {
  key: string;
  /** "missing", "different", or "extra" (only at the destination) */
  kind: string;
  detail: string;
}

/** A read-only bucket that shows an earlier state of another one, and that ListBuckets of S3 includes. */
export interface View {
  name: string;
  bucket: string;
  /** Excludes `snapshot`. */
  at_unix_ms?: number;
  /** Excludes `at_unix_ms`. */
  snapshot?: string;
  created_unix_ms: number;
  /** its bucket or snapshot no longer exists, so it shows nothing */
  orphaned: boolean;
}

/** Returns when everything up to a time has arrived, or after wait_ms. FAILED_PRECONDITION if no rule is selected. */
export interface WaitForReplicationRequest {
  /** empty: all */
  bucket?: string;
  /** empty: all */
  destination?: string;
  /** from an earlier response; 0: the time of this call */
  unix_ms?: number;
  /** at most half of the call's timeout is used */
  wait_ms?: number;
  /** does not wait for what `ballast replicate restore` reads */
  skip_description?: boolean;
}

export interface WaitForReplicationResponse {
  complete: boolean;
  /** that was waited for */
  unix_ms: number;
  status?: ReplicationStatus;
}

export interface WatchMaintenanceRequest {
  /** whose end ends the stream */
  task?: WatchMaintenanceRequestTask;
}

export type WatchMaintenanceRequestTask =
  /** one response */
  | "TASK_UNSPECIFIED"
  | "TASK_REBALANCE"
  | "TASK_DRAIN"
  | "TASK_REPAIR";

export interface WatchMaintenanceResponse {
  groups: GroupMaintenance[];
  /** in the last response */
  done: boolean;
}

/** Follows the shards that match any of the first four fields; all, if none is set. */
export interface WatchMigrationsRequest {
  config_version?: number;
  from_group?: number;
  to_group?: number;
  shard?: number;
  /** absent: none */
  timeout_ms?: number;
}

export interface WatchMigrationsResponse {
  shards: number;
  arrived: number;
  /** of the others; some may be missing */
  migrations: MigrationInfo[];
  /** only in the last response */
  map?: ShardMap;
}

export interface WatchNodeRemovalRequest {
  id?: number;
}

export type WatchProtectionRequest = Record<string, never>;

export interface Webhook {
  /** "kafka:ID" or "amqp:ID" for a broker */
  name: string;
  arn: string;
  /** of its URL; empty for a broker that is not configured */
  origin: string;
  format: string;
  buckets: string[];
  backlog_events: number;
  oldest_unix_ms: number;
  /** which refuse changes; 0 from feature level 12 */
  full_shards: number;
  backlog_bytes: number;
  /** of the limit, in the fullest queue */
  used_percent: number;
  /** whose oldest event has failed */
  failing_keys: number;
  /** of a recent failure; empty without failing keys */
  error: string;
  /** since the webhook was added */
  dropped_events: number;
  first_dropped_unix_ms: number;
  last_dropped_unix_ms: number;
  /** these two only for a webhook of AddWebhook */
  has_token?: boolean;
  has_authorities?: boolean;
}
