/** Connection to an SQLite database, with promises. It does not depend on the schema. */

import type { Database, Statement } from "sqlite3";

import { UserError } from "../../base/errors.ts";

export type Parameter = string | number | Uint8Array | null;

type Library = typeof import("sqlite3");

/**
 * Loads the database library on first use. Its native part may be missing, because npm 12 skips install scripts and
 * still reports success. Or it is a downloaded binary that needs a newer C library.
 */
export async function loadLibrary(importLibrary: () => Promise<unknown> = () => import("sqlite3")): Promise<Library> {
  try {
    return ((await importLibrary()) as { default: Library }).default;
  } catch (error) {
    const reason = error instanceof Error ? (error.message.split("\n")[0] ?? "") : String(error);
    throw new UserError(
      "DATABASE_BINARY_MISSING",
      `the native part of the database library sqlite3 cannot be loaded: ${reason}`,
      {
        next:
          "Install a C++ compiler, make and Python 3 (Debian: `apt install build-essential python3`), then install blixard again. " +
          "If npm has only skipped the install script, as npm 12 does, run `npm install-scripts approve sqlite3` and `npm rebuild sqlite3` in your project, " +
          "or give `--allow-scripts=sqlite3` to `npm install -g`. " +
          "Set npm_config_build_from_source=true for these commands: a downloaded binary may not fit this machine.",
      },
    );
  }
}

/** A prepared statement. Parameters are passed to each run. */
export class Prepared {
  readonly #statement: Statement;

  constructor(statement: Statement) {
    this.#statement = statement;
  }

  run(parameters: readonly Parameter[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#statement.run(parameters, (error: Error | null) => (error === null ? resolve() : reject(error)));
    });
  }

  all<T>(parameters: readonly Parameter[]): Promise<readonly T[]> {
    return new Promise((resolve, reject) => {
      this.#statement.all<T>(parameters, (error: Error | null, rows: T[]) =>
        error === null ? resolve(rows) : reject(error),
      );
    });
  }

  finalize(): Promise<void> {
    return new Promise((resolve) => {
      this.#statement.finalize(() => resolve());
    });
  }
}

/** The library, once a connection has loaded it. Each further import would be resolved again. */
let loaded: Library | undefined;

export class Connection {
  readonly #database: Database;
  readonly #prepared = new Set<Prepared>();

  private constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Opens the database at `path`, which must exist. If another connection has locked the database, operations wait for
   * at most `busyTimeoutMs`.
   */
  static async open(path: string, access: "read" | "write", busyTimeoutMs: number): Promise<Connection> {
    const library = (loaded ??= await loadLibrary());
    const mode = (access === "read" ? library.OPEN_READONLY : library.OPEN_READWRITE) | library.OPEN_FULLMUTEX;
    const database = await new Promise<Database>((resolve, reject) => {
      const opened: Database = new library.Database(path, mode, (error) =>
        error === null ? resolve(opened) : reject(error),
      );
    });
    database.configure("busyTimeout", busyTimeoutMs);
    return new Connection(database);
  }

  /** Runs statements without parameters, in one task of the thread pool. */
  exec(sql: string): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#database.exec(sql, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  all<T>(sql: string, parameters: readonly Parameter[] = []): Promise<readonly T[]> {
    return new Promise((resolve, reject) => {
      this.#database.all<T>(sql, parameters, (error, rows) => (error === null ? resolve(rows) : reject(error)));
    });
  }

  prepare(sql: string): Promise<Prepared> {
    return new Promise((resolve, reject) => {
      const statement = this.#database.prepare(sql, (error) => {
        if (error !== null) return reject(error);
        const prepared = new Prepared(statement);
        this.#prepared.add(prepared);
        resolve(prepared);
      });
    });
  }

  /**
   * Closes the connection. When the last writing connection closes, SQLite copies the write-ahead log into the
   * database.
   */
  async close(): Promise<void> {
    for (const prepared of this.#prepared) await prepared.finalize();
    await new Promise<void>((resolve, reject) => {
      this.#database.close((error) => (error === null ? resolve() : reject(error)));
    });
  }
}
