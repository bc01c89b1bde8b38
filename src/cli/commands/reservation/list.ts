import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { reservationList, reservationListing } from "../../views/vms/reservation-view.ts";

export default class ReservationList extends ListCommand {
  static override summary = "List the reservations of VMs on workers.";
  static override description =
    "held: the worker has not confirmed the start; confirmed: the VM runs or is paused; releasing: the VM is being ended; kept: the VM starts again soon.";
  static override examples = [
    "<%= config.bin %> reservation list",
    "<%= config.bin %> reservation list --filter state=held --json",
  ];
  static override flags = { ...listingFlags(reservationListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ReservationList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const seen = await this.daemon(flags).read((daemon, options) =>
        daemon.worker.reservations({ read: { consistent } }, options),
      );
      return reservationList(seen, flags);
    });
  }
}
