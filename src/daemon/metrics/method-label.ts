/**
 * The label `method` of the metrics of calls. Each value costs 13 series, and a node has fewer than 2,000, so the set
 * of values is closed. A call that is not named here counts as `maintenance`.
 */

/** By service: the calls that have a value of their own. */
const ownLabels: Readonly<Record<string, string>> = {
  Cluster: `NodeStatus StopNode AnnounceStop NodeSettings ReloadNode Initialize CreateToken JoinCluster AddMember
    RemoveMember ReplaceMembers PromoteMember PreferLeader SetVoters SetTreeLimit SetShards RecoverShard
    TransferLeadership RaiseLevel Secure RotateCa ClusterStatus Identify Events Trace RecordCheckpoint
    ReadCheckpoint SetCheck ReportViolation AddUser CreateUserToken ListUsers SetUserRole RemoveUser
    CreateProject SetProject DeleteProject ListProjects CreateNetwork DeleteNetwork ListNetworks
    NetworkStatus TunnelKey Login Contacts Backup SetSchedule RemoveSchedule RunSchedule ListBackups
    ReadScheduleKey`,
  Image: `List Upload Add Remove Pull Fetch`,
  Kv: `Put PutIfAbsent CompareAndSwap Delete Get List Batch Watch Session`,
  Peer: `Connect PullSnapshot`,
  Service: `Start Stop Restart Remove Plan Migrate List Get Logs`,
  Task: `Submit Cancel Remove List Get Logs`,
  Vm: `Create Start Stop Delete List Get Logs Type Inspect Exec Vnc Ssh Feed Pause Resume Restart Migrate Carry
    MirrorDisk ReadDisk LinkCopy ListVolumes ForgetVolume GrowDisk Set Rename CreateVolume DetachVolume
    AttachVolume DeleteVolume ExtendDisk ListSnapshots ChangeSnapshot ListLocalSnapshots ReadLocalSnapshot
    DeleteLocalSnapshot HoldDisk ReadHeldDisk ReceiveDisk WriteDisk CreateWithDisk ReplaceDisk Plan`,
  Worker: `Register List SetAdmin Remove Reservations`,
};

const sharedLabels = {
  console:
    /(ApiToken|[GS]etWeb|(Check|Password|Oidc|Move)Login|SetPassword|LoginTicket|Logout|BackupFiles|RestoreBackup|ListRestores)$/i,
  usage: /(Usage|HandOverSamples)$/i,
};

/** `name` has the form `Kv.Put`. The standard services of gRPC keep their names. */
export function methodLabel(name: string): string {
  if (name === "Cluster.AcknowledgeViolation") return "Cluster.ReportViolation";
  if (name === "Vm.WriteChunks") return "Vm.WriteDisk";
  const [service = "", call = ""] = name.split(".");
  if (ownLabels[service]?.split(/\s+/).includes(call) ?? true) return name;
  return Object.entries(sharedLabels).find(([, calls]) => calls.test(name))?.[0] ?? "maintenance";
}
