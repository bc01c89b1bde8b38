-------------------------- MODULE MCSharedVolumes --------------------------
(* Starts, failovers, live migrations, replacements, and a restored cluster. *)
EXTENDS SharedVolumes
=============================================================================
