/** A disk that boots: its boot loader writes a text to the first serial line again and again. */

/**
 * Machine code for the BIOS, which loads it at 0x7c00. At each tick of the clock it sends the bytes behind it to port
 * 0x3f8, up to a zero. The BIOS itself still writes there when the boot loader begins. The power button switches the
 * machine off, so that a stop need not wait for Ctrl-Alt-Del. A text for `--ready` needs a line break: the BIOS may cut
 * its first copy in two.
 *
 *            xor ax, ax; mov ds, ax; sti; mov dx, 0x602; mov ax, 0x100; out dx, ax
 *     again: mov si, text; mov dx, 0x3f8
 *     print: lodsb; test al, al; jz wait; out dx, al; jmp print
 *     wait:  hlt; mov dx, 0x600; in ax, dx; test ah, 1; jz again
 *            mov dx, 0x604; mov ax, 0x2000; out dx, ax; jmp again
 */
const bootLoader = Buffer.from(
  "31c08ed8fbba0206b80001efbe2d7cbaf803ac84c07403eeebf8f4ba0006edf6c40174e8ba0406b80020efebdf",
  "hex",
);

/** The same without the power button. */
export const deafLoader = Buffer.from("31c08ed8fbbe167cbaf803ac84c07403eeebf8f4ebef", "hex");

export function bootDisk(text: string, bytes = 1024 * 1024, loader = bootLoader): Buffer {
  const disk = Buffer.alloc(bytes);
  Buffer.concat([loader, Buffer.from(`${text}\0`, "latin1")]).copy(disk);
  disk.writeUInt16BE(0x55aa, 510);
  return disk;
}

/**
 * Shows the text behind it, and then writes each key to the serial line. The BIOS shows its screen there, too, and
 * takes keys from there.
 *
 *            xor ax, ax; mov ds, ax; sti; mov si, text; mov dx, 0x3f8
 *     print: lodsb; test al, al; jz echo; mov ah, 0x0e; int 0x10; jmp print
 *     echo:  mov ah, 0; int 0x16; out dx, al; jmp echo
 */
const echoLoader = Buffer.from("31c08ed8fbbe1d7cbaf803ac84c07406b40ecd10ebf5b400cd16eeebf9", "hex");

export function echoDisk(text: string): Buffer {
  const disk = bootDisk("");
  Buffer.concat([echoLoader, Buffer.from(`${text}\0`, "latin1")]).copy(disk);
  return disk;
}

/** A CD from which a BIOS boots. Its boot loader is that of `bootDisk`. */
export function bootIso(text: string): Buffer {
  const sector = 2_048;
  const [descriptor, record, catalog, loader] = [16, 17, 20, 21].map((at) => at * sector) as [
    number,
    number,
    number,
    number,
  ];
  const iso = Buffer.alloc(32 * sector);
  iso.write("\x01CD001\x01", descriptor, "latin1");
  iso.write("\x00CD001\x01EL TORITO SPECIFICATION", record, "latin1");
  iso.writeUInt32LE(catalog / sector, record + 0x47);
  // The first entry is valid if its words add up to 0; the second one names a boot loader of four sectors of 512 bytes.
  iso.writeUInt16LE(0x0001, catalog);
  iso.writeUInt16LE(0xaa55, catalog + 30);
  iso.writeUInt16LE(0x10000 - 0xaa55 - 1, catalog + 28);
  iso.writeUInt8(0x88, catalog + 32);
  iso.writeUInt16LE(4, catalog + 38);
  iso.writeUInt32LE(loader / sector, catalog + 40);
  bootDisk(text, sector).copy(iso, loader);
  return iso;
}

/**
 * Machine code that counts at each tick of the clock, in its memory and in the first word of the second sector. If it
 * finds that the two differ, it counts that in the second word. After each round it writes the text behind it.
 */
const counter = Buffer.from(
  "31c08ed88ec0fbb402e82a00a1447c3b0600807404ff06028040a3447ca30080b403e81100be467cbaf803ac84c07403eeebf8f4ebd1b001bb0080b90200ba8000cd13c30000",
  "hex",
);

/** A disk whose boot loader notices if its memory or its disk has lost something; see `countsOn`. */
export function countingDisk(): Buffer {
  const disk = bootDisk("");
  Buffer.concat([counter, Buffer.from("\r\nlogin: \0", "latin1")]).copy(disk);
  return disk;
}

export function countsOn(disk: Buffer): { readonly rounds: number; readonly differences: number } {
  return { rounds: disk.readUInt16LE(512), differences: disk.readUInt16LE(514) };
}

/**
 * Keeps a journal in the second sector: four bytes for each boot, with a random id and the rounds of that boot. The
 * first word is the offset of the last boot. After each round it writes the text behind it.
 *
 *            xor ax, ax; mov ds, ax; mov es, ax; sti; mov ah, 2; call disk
 *            add word [0x8000], 4; mov di, [0x8000]; rdtsc; shr eax, 4; mov [di + 0x8000], ax
 *     round: inc word [di + 0x8002]; mov ah, 3; call disk; mov si, text; mov dx, 0x3f8
 *     print: lodsb; test al, al; jz wait; out dx, al; jmp print
 *     wait:  hlt; jmp round
 *     disk:  mov al, 1; mov bx, 0x8000; mov cx, 2; mov dx, 0x80; int 0x13; ret
 */
const journalLoader = Buffer.from(
  "31c08ed88ec0fbb402e82d0083060080048b3e00800f3166c1e80489850080ff850280b403e81100be477cbaf803ac84c07403eeebf8f4ebe6b001bb0080b90200ba8000cd13c3",
  "hex",
);

/** A disk that shows from which earlier state it descends; see `journalOn`. */
export function journalDisk(): Buffer {
  const disk = bootDisk("");
  Buffer.concat([journalLoader, Buffer.from("\r\nlogin: \0", "latin1")]).copy(disk);
  return disk;
}

export type Journal = readonly { readonly boot: number; readonly rounds: number }[];

export function journalOn(disk: Buffer): Journal {
  return Array.from({ length: disk.readUInt16LE(512) / 4 }, (_, index) => ({
    boot: disk.readUInt16LE(516 + 4 * index),
    rounds: disk.readUInt16LE(518 + 4 * index),
  }));
}

/** Whether `later` has every write of `earlier`. A guest that starts from an old copy never catches up. */
export function continues(later: Journal, earlier: Journal): boolean {
  return earlier.every(({ boot, rounds }, index) => later[index]?.boot === boot && later[index].rounds >= rounds);
}
