------------------------------- MODULE Images -------------------------------
(***************************************************************************)
(* The images in Ceph, as traces show them.  SharedVolumes proves for one  *)
(* image that it never has two writers, if entries and workers obey        *)
(* certain conditions.  A trace has no writes, so this module has only     *)
(* those conditions.                                                       *)
(*                                                                         *)
(* A change has the row of an image after an entry: its `state`, its       *)
(* `writers`, and whether a replacement is open (`replacing`) or the       *)
(* metadata is still to be read (`inDoubt`).  It also has the command      *)
(* (`op`), and the worker that the command names (`node`).                 *)
(***************************************************************************)
EXTENDS Expiries

VARIABLES
    images,
    guestWriters  \* guestWriters[<<image, address>>]: the `process` of a guest that has not closed the image, and
                  \* whether it `wasKilled`

NoImages ==
    [past     |-> "whole",  \* or "recovered", "unknown": rows may exist that no line has listed
     rows     |-> <<>>,     \* rows[image]: its known changes
     used     |-> <<>>,     \* used[uuid]: the last image that has become the volume of this VM
     pools    |-> <<>>,     \* pools[name]: the first entry of this cluster that has added or confirmed it
     at       |-> <<>>,     \* the changes of images and pools at each index
     asked    |-> {},       \* <<image, address, i>>: i has asked Ceph to block the address
     harmless |-> {},       \* <<image, address, i>>: Ceph has confirmed that, or the process has closed the image
     opened   |-> {},       \* <<image, i, spared>>: since the last fence, i has started a process beside these writers
     waiting  |-> {}]       \* <<uuid, i>>: the guest that i has started may not write yet

WritersOf(row)     == {row.writers[n] : n \in 1..Len(row.writers)}
AddressesOf(set)   == {w.address : w \in set}
Unfenced(row)      == {w \in WritersOf(row) : ~w.fenced}
IsOfImage(change)  == "image" \in DOMAIN change

-----------------------------------------------------------------------------
(* Entries of the log.  b is the row before change s.                      *)

NoRow == [state |-> "none", writers |-> <<>>, replacing |-> FALSE, inDoubt |-> FALSE]

(* The step of worker i may lie in a gap.  unseen' includes the entries    *)
(* that are being applied.                                                 *)
MayHaveDone(i, fitsGap) == i \in Server => IsBelieved(i) \/ (HasGap(i) /\ fitsGap)

HadRight(i, row) == row.state # "used" \/ \E a \in unseen'[i].generations : a.uuid = row.uuid

(* Also in `asked`: after its gap, i has admitted its own writer, or has   *)
(* seen its end.                                                           *)
SeenWriter(image, address, i) == <<image, address, i, "seen">>

(* The first known change of a row lists writers of any age.               *)
MayHaveFenced(book, s, w) ==
    IF w.node = s.node THEN SeenWriter(s.image, w.address, s.node) \notin book.asked
    ELSE \E n \in 1..Len(book.rows[s.image]) :
            LET row == book.rows[s.image][n]
            IN  /\ w \in WritersOf(row) /\ HadRight(s.node, row)
                /\ \/ row.index <= unseen[s.node].upTo
                   \/ n = 1 /\ book.past # "whole" /\ row.index > DroppedUpTo /\ (row.op = "writer-admit" => row.node # w.node)

(* OpenImage lies in the gap, or i has not known the row at that line.     *)
MayHaveOpened(book, b, s) ==
    LET i    == s.node
        rows == IF Has(book.rows, s.image) THEN book.rows[s.image] ELSE <<>>
    IN  \/ /\ HadRight(i, s)
           /\ Unfenced(b) # {} => s.uuid \in unseen'[i].processes
           /\ \A n \in 1..Len(rows) : rows[n].index > unseen[i].upTo => rows[n].node # i /\ rows[n].op # "writer-fence"
        \/ book.past = "unknown" /\ Len(rows) = 1 /\ b.index > DroppedUpTo /\ b.node # i /\ b.op # "shared-draft"

DeletesVm(s, vmChanges) ==
    \E m \in 1..Len(vmChanges) : vmChanges[m].index = s.index /\ vmChanges[m].uuid = s.uuid /\ vmChanges[m].toDesired = "absent"

(* The volume of a VM is given up only with the VM, or for a copy of it.   *)
FollowsLife(b, s, vmChanges) ==
    /\ b.state # "none" => b.uuid = s.uuid /\ b.pool = s.pool
    /\ \/ b.state = s.state /\ s.state # "none" /\ s.op # "shared-draft"
       \/ b.state = "none" /\ s.state = "draft" /\ s.op = "shared-draft"
       \/ b.state = "draft" /\ s.state = "used" /\ s.op \in {"shared-use", "vm-create"}
       \/ b.state = "draft" /\ s.state = "dropped"
       \/ b.state = "used" /\ s.state = "dropped" /\ (s.op \in {"shared-use", "shared-leave"} \/ DeletesVm(s, vmChanges))
       \/ b.state = "dropped" /\ s.state = "none" /\ s.op = "shared-deleted"
       \/ b.state \in {"draft", "dropped"} /\ s.state = "none" /\ s.op = "pool-remove"

(* A writer stops counting only if it cannot write any more.               *)
KeepsWriters(book, b, s) ==
    s.op # "pool-remove" =>
        \A w \in Unfenced(b) \ Unfenced(s) :
            /\ s.op = "writer-fence" \/ (s.op = "writer-end" /\ s.node = w.node)
            /\ <<s.image, w.address, s.node>> \in book.harmless \/ MayHaveDone(s.node, MayHaveFenced(book, s, w))

(* The process has started after the last fence, and no other can write    *)
(* but the source of its live migration.                                   *)
AdmitsAlone(book, b, s) ==
    LET new == WritersOf(s) \ WritersOf(b)
    IN  CASE s.op = "writer-admit" ->
                 /\ new # {} /\ ~b.inDoubt /\ s.state # "dropped"
                 /\ \A w \in new : w.node = s.node /\ ~w.fenced /\ w.address \notin AddressesOf(WritersOf(b))
                 /\ \/ \E o \in book.opened : o[1] = s.image /\ o[2] = s.node /\ Unfenced(b) \subseteq o[3]
                    \/ MayHaveDone(s.node, MayHaveOpened(book, b, s)) /\ Cardinality({w.node : w \in Unfenced(b)}) <= 1
          [] s.op = "writer-found" -> b.inDoubt /\ \A w \in new : w.node = "" /\ ~w.fenced
          [] OTHER -> \A w \in new : s.op = "writer-fence" /\ [w EXCEPT !.fenced = FALSE] \in Unfenced(b)

KeepsReplacement(b, s) ==
    /\ "guest" \in DOMAIN s => s.op = "writer-admit" /\ s.state = "used" /\ ~b.replacing
    /\ s.op = "shared-leave" \/ (s.op = "shared-use" /\ b.state = "used") => ~b.replacing
    /\ CASE s.op = "shared-replace"  -> ~b.replacing /\ s.replacing
         [] s.op = "shared-replaced" -> b.replacing /\ ~s.replacing
         [] OTHER                    -> s.op = "writer-found" \/ s.state = "none" \/ s.replacing = b.replacing

(* The first that a recovered cluster does with an image is to read its    *)
(* metadata.  Only that ends the doubt.                                    *)
ReadsMetadataFirst(book, s) ==
    IF Has(book.rows, s.image)
    THEN s.inDoubt = (LastOf(book.rows[s.image]).inDoubt /\ s.op # "writer-found" /\ s.state # "none")
    ELSE IF s.op \in {"shared-draft", "writer-found"} THEN ~s.inDoubt ELSE book.past = "recovered" => s.inDoubt

(* The conditions that change s breaks.  Of a row that no line has listed, *)
(* the first change is believed.                                           *)
Broken(book, s, vmChanges) ==
    LET isKnown == Has(book.rows, s.image) \/ book.past = "whole" \/ s.op = "shared-draft"
        b       == IF Has(book.rows, s.image) THEN LastOf(book.rows[s.image]) ELSE NoRow
        Unless(holds, name) == IF holds THEN {} ELSE {name}
    IN  Unless(ReadsMetadataFirst(book, s), "doubt") \cup
        IF ~isKnown THEN {}
        ELSE Unless(FollowsLife(b, s, vmChanges), "life") \cup Unless(KeepsWriters(book, b, s), "fence")
                \cup Unless(AdmitsAlone(book, b, s), "admission") \cup Unless(KeepsReplacement(b, s), "replacement")

(* Facts about an address are needed only while the row has it.            *)
WithChange(book, s) ==
    LET Needed(facts) == {f \in facts : f[1] # s.image \/ f[2] \in AddressesOf(WritersOf(s))}
    IN  [book EXCEPT
            !.rows     = Put(@, s.image, IF Has(@, s.image) THEN Append(@[s.image], s) ELSE <<s>>),
            !.used     = IF s.state = "used" THEN Put(@, s.uuid, s.image) ELSE @,
            !.asked    = Needed(@),
            !.harmless = Needed(@),
            !.opened   = IF s.op = "writer-fence" \/ s.state = "none" THEN {o \in @ : o[1] # s.image} ELSE @]

WithPool(book, s) == IF Has(book.pools, s.pool) THEN book ELSE [book EXCEPT !.pools = Put(@, s.pool, s.index)]

RECURSIVE Listed(_, _, _)
Listed(account, fresh, vmChanges) ==
    IF fresh = <<>> \/ account.broken # {} THEN account
    ELSE IF Len(fresh) > 1
    THEN Listed(Listed(account, SubSeq(fresh, 1, Len(fresh) \div 2), vmChanges),
                SubSeq(fresh, Len(fresh) \div 2 + 1, Len(fresh)), vmChanges)
    ELSE IF IsOfImage(fresh[1])
    THEN [broken |-> Broken(account.book, fresh[1], vmChanges), book |-> WithChange(account.book, fresh[1])]
    ELSE [account EXCEPT !.book = WithPool(@, fresh[1])]

(* All nodes list the same changes.                                        *)
ImagesAgree(span, changes) ==
    /\ \A m \in 1..Len(changes) :
          LET k == changes[m].index
          IN  k \in span /\ (k \in (diskSpan.from + 1)..diskSpan.upTo => Has(images.at, k))
    /\ \A k \in span : Has(images.at, k) => AtIndex(changes, k) = images.at[k]

(* i applies the entries up to n.  `changes` has those of pools first.     *)
ApplyToImages(i, n, changes, vmChanges) ==
    IF changes = <<>> THEN (images.at # <<>> => ImagesAgree((applied[i] + 1)..n, changes)) /\ UNCHANGED images
    ELSE LET fresh   == SelectSeq(changes, LAMBDA c : c.index > diskSpan.upTo)
             outcome == Listed([broken |-> {}, book |-> images], fresh, vmChanges)
         IN  /\ ImagesAgree((applied[i] + 1)..n, changes)
             /\ "life" \notin outcome.broken
             /\ "doubt" \notin outcome.broken
             /\ "fence" \notin outcome.broken
             /\ "admission" \notin outcome.broken
             /\ "replacement" \notin outcome.broken
             /\ images' = IF fresh = <<>> THEN images
                          ELSE [outcome.book EXCEPT !.at = [k \in {fresh[m].index : m \in 1..Len(fresh)} |-> AtIndex(fresh, k)] @@ @]

-----------------------------------------------------------------------------
(* Workers.  They act on the row as they have applied it.                  *)

SeesRow(i, image) == Has(images.rows, image) /\ images.rows[image][1].index <= applied[i]
RowAt(i, image)   == LastOf(UpTo(images.rows[image], applied[i]))

(* Nothing is known of the row that i has, so its step is believed.        *)
IsRowUnknown(i, image) == ~SeesRow(i, image) /\ (images.past # "whole" \/ applied[i] < diskSpan.from)

PoolIsConfirmed(i, pool) == images.past = "unknown" \/ (Has(images.pools, pool) /\ images.pools[pool] <= applied[i])

HasRow(i, e) == SeesRow(i, e.image) /\ RowAt(i, e.image).uuid = e.uuid /\ RowAt(i, e.image).pool = e.pool

(* In a recovered cluster, each row is in doubt until its first change.    *)
IsOutOfDoubt(i, image) == IF SeesRow(i, image) THEN ~RowAt(i, image).inDoubt ELSE images.past # "recovered"

HasVm(i, e) == Has(vms[i], e.vm) /\ vms[i][e.vm].uuid = e.uuid

(* During a live migration only the target has this right.                 *)
HasRight(i, e) ==
    RowAt(i, e.image).state = "used" =>
        HasVm(i, e) /\ LET vm == vms[i][e.vm] IN i = (IF vm.move.live THEN vm.move.to ELSE vm.owner)

Spared(i, e) ==
    IF RowAt(i, e.image).state = "used" /\ vms[i][e.vm].move.live
    THEN {w \in Unfenced(RowAt(i, e.image)) : w.node = vms[i][e.vm].owner} ELSE {}

(* A worker may always block a process of its own.                         *)
MayFence(i, e, address) ==
    \/ \E w \in WritersOf(RowAt(i, e.image)) : w.address = address /\ HasRight(i, e) /\ w \notin Spared(i, e)
    \/ \E n \in 1..Len(images.rows[e.image]) : \E w \in WritersOf(images.rows[e.image][n]) : w.address = address /\ w.node = i

Facts(i, e, addresses) == {<<e.image, address, i>> : address \in addresses}

FenceWriters(i, e, addresses) ==
    /\ SeesRow(i, e.image) => \A address \in addresses : MayFence(i, e, address)
    /\ images' = [images EXCEPT !.asked = @ \cup Facts(i, e, addresses)]

MayHaveAsked(i, image, address) ==
    /\ HasGap(i) /\ SeenWriter(image, address, i) \notin images.asked
    /\ Has(images.rows, image) => \E w \in WritersOf(LastOf(images.rows[image])) : w.address = address /\ w.node = i

WritersFenced(i, e, addresses) ==
    images' = [images EXCEPT !.harmless = @ \cup {f \in Facts(i, e, addresses) : f \in images.asked \/ MayHaveAsked(i, f[1], f[2])}]

WithSeen(i, e) == IF HasGap(i) THEN [images EXCEPT !.asked = @ \cup {SeenWriter(e.image, e.address, i)}] ELSE images

(* No entry has fenced a writer since those that i has applied.            *)
KnowsLastFence(i, image) == \A n \in 1..Len(images.rows[image]) :
    images.rows[image][n].op = "writer-fence" => images.rows[image][n].index <= applied[i]

(* A process that waits does no harm.  It can be admitted only if it has   *)
(* started after the fence.                                                *)
OpenImage(i, e) ==
    /\ IsOutOfDoubt(i, e.image)
    /\ images' = IF SeesRow(i, e.image) /\ HasRight(i, e) /\ KnowsLastFence(i, e.image)
                       /\ Unfenced(RowAt(i, e.image)) = Spared(i, e)
                 THEN [images EXCEPT !.opened = @ \cup {<<e.image, i, Spared(i, e)>>}] ELSE images

AddressIsCommitted(i, e) == \E w \in WritersOf(RowAt(i, e.image)) : w.address = e.address /\ w.node = i

AdmitWriter(i, e) ==
    /\ IsOutOfDoubt(i, e.image)
    /\ SeesRow(i, e.image) => AddressIsCommitted(i, e)
    /\ images' = [WithSeen(i, e) EXCEPT !.waiting = @ \ {<<e.uuid, i>>}]

WriterEnded(i, e) == images' = IF e.orderly THEN [images EXCEPT !.harmless = @ \cup Facts(i, e, {e.address})] ELSE WithSeen(i, e)

EntryAllows(i, image, state) == IF SeesRow(i, image) THEN RowAt(i, image).state = state ELSE images.past # "recovered"

(* The other lines report an outcome, which may come after the row's end.  *)
Acts(e) == e.event \notin {"WriterEnded", "WritersFenced"}

ImageAction(i, e, addresses) ==
    /\ Acts(e) => PoolIsConfirmed(i, e.pool)
    /\ SeesRow(i, e.image) \/ (Acts(e) /\ ~IsRowUnknown(i, e.image)) => HasRow(i, e)
    /\ CASE e.event = "MakeImage"     -> EntryAllows(i, e.image, "draft") /\ UNCHANGED images
         [] e.event = "DeleteImage"   -> EntryAllows(i, e.image, "dropped") /\ UNCHANGED images
         [] e.event = "FenceWriters"  -> FenceWriters(i, e, addresses)
         [] e.event = "WritersFenced" -> WritersFenced(i, e, addresses)
         [] e.event = "OpenImage"     -> OpenImage(i, e)
         [] e.event = "AdmitWriter"   -> AdmitWriter(i, e)
         [] e.event = "WriterEnded"   -> WriterEnded(i, e)

UsesImage(i, uuid) == Has(images.used, uuid) /\ SeesRow(i, images.used[uuid]) /\ RowAt(i, images.used[uuid]).state = "used"

IsNoMixture(i, uuid) == UsesImage(i, uuid) => ~RowAt(i, images.used[uuid]).replacing

(* i starts a process for a guest.                                         *)
StartOnImage(i, uuid) ==
    /\ IsNoMixture(i, uuid)
    /\ images' = IF UsesImage(i, uuid) THEN [images EXCEPT !.waiting = @ \cup {<<uuid, i>>}]
                 ELSE IF images.waiting = {} THEN images ELSE [images EXCEPT !.waiting = @ \ {<<uuid, i>>}]

GuestIsAdmitted(i, uuid) == <<uuid, i>> \notin images.waiting

-----------------------------------------------------------------------------
(* A writer that has closed its image needs no fence.  A guest that was    *)
(* killed, or still runs, may have writes in flight.                       *)

WritersWhere(Holds(_)) == [w \in {x \in DOMAIN guestWriters : Holds(x)} |-> guestWriters[w]]

IsInRow(w) == Has(images.rows, w[1]) /\ w[2] \in AddressesOf(WritersOf(LastOf(images.rows[w[1]])))

(* While a worker has a process for a guest, it admits no other process to *)
(* the image of that VM.                                                   *)
NoteAdmission(i, e) ==
    guestWriters' = IF IsFollowed(Process(i, e.uuid)) /\ UsesImage(i, e.uuid) /\ images.used[e.uuid] = e.image
                    THEN Put(WritersWhere(IsInRow), <<e.image, e.address>>, [process |-> Process(i, e.uuid), wasKilled |-> FALSE])
                    ELSE guestWriters

(* Process p has ended, and may have closed its image.                     *)
ForgetGuest(p) == guestWriters' = WritersWhere(LAMBDA w : guestWriters[w].process # p \/ guestWriters[w].wasKilled)

KillWriters(p) ==
    guestWriters' = [w \in DOMAIN guestWriters |-> [guestWriters[w] EXCEPT !.wasKilled = @ \/ guestWriters[w].process = p]]

(* A guest may end without a line while its daemon is down.                *)
HasClosedImage(w) == Has(guestWriters, w) => ~guestWriters[w].wasKilled /\ ~IsFollowed(guestWriters[w].process)

-----------------------------------------------------------------------------
(* Node i, of which lines are missing, resumes at index k.                 *)
ResumeImages(i, k) ==
    images' = IF k > diskSpan.upTo THEN [NoImages EXCEPT !.past = "unknown"]
              ELSE [images EXCEPT !.waiting = {x \in @ : x[2] # i}, !.asked = {f \in @ : f # SeenWriter(f[1], f[2], i)}]

(* No member refers to the entries up to k.  The last change before them   *)
(* stays while its row exists.                                             *)
DropImages(k) ==
    LET Base(old)     == IF old = <<>> \/ LastOf(old).state = "none" THEN <<>> ELSE <<LastOf(old)>>
        Rest(changes) == Base(UpTo(changes, k)) \o Behind(changes, k)
        kept          == {image \in DOMAIN images.rows : Rest(images.rows[image]) # <<>>}
        Needed(facts) == {f \in facts : f[1] \in kept \/ ~Has(images.rows, f[1])}
    IN  images' = [images EXCEPT
            !.rows     = [image \in kept |-> Rest(images.rows[image])],
            !.used     = [uuid \in {u \in DOMAIN @ : @[u] \in kept} |-> @[uuid]],
            !.at       = [n \in {m \in DOMAIN @ : m > k} |-> @[n]],
            !.asked    = Needed(@),
            !.harmless = Needed(@),
            !.waiting  = {x \in @ : Has(images.used, x[1]) /\ images.used[x[1]] \in kept}]
=============================================================================
