----------------------------- MODULE MCReplicas -----------------------------
(* Two workers, each of which may have the volume or its replica.          *)
EXTENDS Replicas

CONSTANTS MaxSince

Bounded == disk.since <= MaxSince
=============================================================================
