/** A guest that is only a boot sector, and leaves marks on its disks that can be found in any file at any offset. */

import { bootDisk } from "../system/support/boot-disk.ts";

/**
 * Each boot draws an id, and takes the next free sector in two areas of each of its first six disks: at the beginning,
 * and at 1.5 MiB. It rewrites these sectors four times a second, and never touches those of earlier boots. The BIOS
 * does not offer to flush, so QEMU makes each write durable before it completes. The power button ends the guest.
 *
 *            xor ax, ax; mov ds, ax; mov es, ax; mov ss, ax; mov sp, 0x7000; cld
 *            mov dx, 0x602; mov ax, 0x100; out dx, ax
 *            mov di, 0x8000; mov cx, 0x800; xor ax, ax; rep stosw
 *            mov dword [0x8000], "mark"; mov dword [0x8004], "-blx"; rdtsc; mov [0x8008], eax
 *     round: inc dword [0x800c]; mov di, 0x8800; mov byte [0x8010], 0x80
 *     drive: mov byte [0x8011], 0; mov ax, 8; call area; inc byte [0x8011]; mov ax, 3072; call area
 *            inc byte [0x8010]; cmp byte [0x8010], 0x86; jb drive
 *            mov dx, 0x3f8; mov al, "!"; out dx, al; mov al, 10; out dx, al
 *            cmp dword [0x800c], 2; jb round; sti; hlt; hlt; hlt; hlt
 *            mov dx, 0x600; in ax, dx; test ah, 1; jz round; mov dx, 0x604; mov ax, 0x2000; out dx, ax
 *     off:   hlt; jmp off
 *     area:  add di, 2; cmp word [di], 0; jne write; mov [di], ax
 *     seek:  inc word [di]; mov ah, 0x42; mov bx, 0x9000; call disk; jc fail; cmp dword [0x9000], 0; jne seek
 *     write: cmp word [di], -1; je done; mov ah, 0x43; mov bx, 0x8000; call disk; jnc done
 *     fail:  mov word [di], -1
 *     done:  ret
 *     disk:  push 0; push 0; push 0; push word [di]; push 0; push bx; push 1; push 16
 *            mov si, sp; mov al, 0; mov dl, [0x8010]; int 0x13; lea sp, [si + 16]; ret
 */
const loader = Buffer.from(
  [
    "31c08ed88ec08ed0bc0070fcba0206b80001efbf0080b9000831c0f3ab66c70600806d61726b66c70604802d626c780f3166a3088066ff",
    "060c80bf0088c606108080c606118000b80800e83e00fe061180b8000ce83400fe061080803e10808672e0baf803b021eeb00aee66833e",
    "0c800272c2fbf4f4f4f4ba0006edf6c40174b4ba0406b80020eff4ebfd83c702833d0075168905ff05b442bb0090e81e00721766833e00",
    "900075ec833dff740eb443bb0080e807007304c705ffffc36a006a006a00ff356a00536a016a1089e6b0008a161080cd138d6410c3",
  ].join(""),
  "hex",
);

const magic = "mark-blx";
const firstDrive = 0x80;

/** The guest prints this after each round. */
export const readyText = "!";

/** The sector of one boot in one area of one disk. */
export interface Mark {
  readonly boot: string;
  /** The position of the disk during that boot. The guest boots from disk 0. */
  readonly disk: number;
  readonly area: number;
  /** The round that has written the sector. It proves that the guest had flushed the round before. */
  readonly round: number;
}

export function markingDisk(): Buffer {
  const disk = bootDisk("");
  loader.copy(disk);
  return disk;
}

/** Whether the BIOS has found no boot sector. Each start of a guest begins a new log of its console. */
export function hasFoundNoDisk(consoleLog: string): boolean {
  return consoleLog.includes("not a bootable disk");
}

export function marksIn(content: Buffer): readonly Mark[] {
  const marks: Mark[] = [];
  for (let at = content.indexOf(magic); at >= 0 && at + 18 <= content.length; at = content.indexOf(magic, at + 1)) {
    marks.push({
      boot: content.toString("hex", at + 8, at + 12),
      round: content.readUInt32LE(at + 12),
      disk: content.readUInt8(at + 16) - firstDrive,
      area: content.readUInt8(at + 17),
    });
  }
  return marks;
}
