/**
 * Writes ISO 9660 file systems (ECMA-119) with a few small files in the root directory. The same files give the same
 * bytes. A file is listed as `USER-DATA;1`; Linux, FreeBSD and Windows show that name as `user-data`.
 */

export interface IsoFile {
  readonly name: string;
  readonly content: Buffer;
}

const sector = 2_048;
// The first 16 sectors are for the system. Then follow the volume descriptor, its terminator, and two path tables.
const descriptorAt = 16;
const terminatorAt = 17;
const littleTableAt = 18;
const bigTableAt = 19;
const rootAt = 20;
const pathTableBytes = 10;

/** Returns the file system. Throws if the directory does not fit into one sector. */
export function isoImage(label: string, files: readonly IsoFile[]): Buffer {
  let end = rootAt + 1;
  const placed = files.map(({ name, content }) => {
    const start = end;
    end += Math.ceil(content.length / sector);
    return { identifier: Buffer.from(`${name.toUpperCase()};1`, "latin1"), content, start };
  });
  placed.sort((a, b) => a.identifier.compare(b.identifier));
  const root = Buffer.concat([
    ...rootRecords(),
    ...placed.map(({ identifier, content, start }) => record(identifier, start, content.length, 0)),
  ]);
  if (root.length > sector) throw new RangeError(`${files.length} files do not fit into the directory`);
  const image = Buffer.alloc(end * sector);
  const put = (at: number, content: Buffer): number => content.copy(image, at * sector);
  put(descriptorAt, volumeDescriptor(label, end));
  put(terminatorAt, Buffer.from("\xffCD001\x01", "latin1"));
  put(littleTableAt, pathTable("LE"));
  put(bigTableAt, pathTable("BE"));
  put(rootAt, root);
  for (const { content, start } of placed) put(start, content);
  return image;
}

/** The directory's records for itself and for its parent, which is the root directory as well. */
function rootRecords(): readonly Buffer[] {
  return [0, 1].map((identifier) => record(Buffer.from([identifier]), rootAt, sector, 2));
}

function volumeDescriptor(label: string, sectors: number): Buffer {
  const it = Buffer.alloc(sector);
  it.write("\x01CD001\x01", "latin1");
  it.fill(" ", 8, 72).write(label, 40, "latin1"); // identifiers of system and volume
  it.set(bothEndian32(sectors), 80);
  it.set(bothEndian16(1), 120); // volumes of the set
  it.set(bothEndian16(1), 124); // the number of this one
  it.set(bothEndian16(sector), 128);
  it.set(bothEndian32(pathTableBytes), 132);
  it.writeUInt32LE(littleTableAt, 140);
  it.writeUInt32BE(bigTableAt, 148);
  it.set(rootRecords()[0] as Buffer, 156);
  it.fill(" ", 190, 813); // identifiers of publisher, preparer, application and files
  for (const at of [813, 830, 847, 864]) it.fill("0", at, at + 16); // no dates
  it[881] = 1;
  return it;
}

/** A record of a directory. `flags`: 2 for a directory, 0 for a file. */
function record(identifier: Buffer, start: number, bytes: number, flags: number): Buffer {
  const it = Buffer.alloc(33 + identifier.length + ((identifier.length + 1) % 2));
  it[0] = it.length;
  it.set(bothEndian32(start), 2);
  it.set(bothEndian32(bytes), 10);
  it.set([70, 1, 1], 18); // 1970-01-01
  it[25] = flags;
  it.set(bothEndian16(1), 28);
  it[32] = identifier.length;
  it.set(identifier, 33);
  return it;
}

/** The table of directories, which contains only the root. */
function pathTable(order: "LE" | "BE"): Buffer {
  const it = Buffer.alloc(pathTableBytes);
  it[0] = 1;
  it[`writeUInt32${order}`](rootAt, 2);
  it[`writeUInt16${order}`](1, 6);
  return it;
}

/** ISO 9660 stores most numbers twice, with either order of their bytes. */
function bothEndian32(value: number): Buffer {
  const it = Buffer.alloc(8);
  it.writeUInt32LE(value, 0);
  it.writeUInt32BE(value, 4);
  return it;
}

function bothEndian16(value: number): Buffer {
  const it = Buffer.alloc(4);
  it.writeUInt16LE(value, 0);
  it.writeUInt16BE(value, 2);
  return it;
}
