------------------------------ MODULE MCResync ------------------------------
(* A volume of two blocks, and any number of rounds, kills and power cuts. *)
EXTENDS Resync
=============================================================================
