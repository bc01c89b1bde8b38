import { makeSqliteDisk } from "../../conformance/storage/sqlite-disk.ts";
import { storageContract } from "../../conformance/storage/storage-contract.ts";

storageContract("SQLite", () => makeSqliteDisk(), 25);
storageContract("SQLite that gathers rows in files", () => makeSqliteDisk(true), 25);
