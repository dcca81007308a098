#include "CIndexVFS.h"

#include <CChecksum.h>
#include <sqlite3.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>

#define PAGE_BYTES 4096
#define CHECKSUM_BYTES 4
#define CONTENT_BYTES (PAGE_BYTES - CHECKSUM_BYTES)
/* The byte of the database header that says how many bytes of each page are reserved. */
#define HEADER_RESERVED_OFFSET 20

/* The underlying VFS's file follows this structure in memory. */
typedef struct {
  sqlite3_file base;
  uint32_t name_checksum;
  bool is_wal;
} checked_file;

static sqlite3_vfs *underlying_vfs;

static sqlite3_file *underlying(sqlite3_file *file) { return (sqlite3_file *)((checked_file *)file + 1); }

#define FORWARD(method, file, ...) underlying(file)->pMethods->method(underlying(file), ##__VA_ARGS__)

static uint32_t page_checksum(sqlite3_file *file, const uint8_t *page, sqlite3_int64 offset) {
  uint32_t remainder = cchecksum_crc32c_number(((checked_file *)file)->name_checksum, (uint64_t)offset, 8);
  /* Never zero, so that a zeroed page never matches. */
  uint32_t checksum = ~cchecksum_crc32c(remainder, page, CONTENT_BYTES);
  return checksum ? checksum : 1;
}

static int read_page(sqlite3_file *file, uint8_t *page, sqlite3_int64 offset) {
  int code = FORWARD(xRead, file, page, PAGE_BYTES, offset);
  /* SQLite would continue with zeros in place of the missing bytes. */
  if (code == SQLITE_IOERR_SHORT_READ) return SQLITE_IOERR_DATA;
  if (code != SQLITE_OK) return code;
  uint32_t checksum = page_checksum(file, page, offset);
  return memcmp(page + CONTENT_BYTES, &checksum, CHECKSUM_BYTES) == 0 ? SQLITE_OK : SQLITE_IOERR_DATA;
}

/* Reads a part of a database page, such as the header, after verifying all of the page. */
static int read_part(sqlite3_file *file, void *bytes, int count, sqlite3_int64 offset) {
  sqlite3_int64 size = 0;
  int code = FORWARD(xFileSize, file, &size);
  if (code != SQLITE_OK) return code;
  bool is_new_database = size == 0 && offset < PAGE_BYTES;
  if (is_new_database) return FORWARD(xRead, file, bytes, count, offset);
  int start = (int)(offset % PAGE_BYTES);
  if (start + count > PAGE_BYTES) return SQLITE_IOERR_DATA;
  uint8_t page[PAGE_BYTES];
  code = read_page(file, page, offset - start);
  if (code == SQLITE_OK) memcpy(bytes, page + start, (size_t)count);
  return code;
}

static int checked_read(sqlite3_file *file, void *bytes, int count, sqlite3_int64 offset) {
  if (count == PAGE_BYTES) return read_page(file, bytes, offset);
  /* The rest of a WAL is headers, which matter only to recovery. */
  if (((checked_file *)file)->is_wal) return FORWARD(xRead, file, bytes, count, offset);
  return read_part(file, bytes, count, offset);
}

static int checked_write(sqlite3_file *file, const void *bytes, int count, sqlite3_int64 offset) {
  bool is_wal = ((checked_file *)file)->is_wal;
  if (count != PAGE_BYTES) return is_wal ? FORWARD(xWrite, file, bytes, count, offset) : SQLITE_IOERR_WRITE;
  uint8_t page[PAGE_BYTES];
  memcpy(page, bytes, CONTENT_BYTES);
  /* Without cindexvfs_configure, the checksums would overwrite data. */
  if (!is_wal && offset == 0 && page[HEADER_RESERVED_OFFSET] != CHECKSUM_BYTES) return SQLITE_IOERR_WRITE;
  uint32_t checksum = page_checksum(file, page, offset);
  memcpy(page + CONTENT_BYTES, &checksum, CHECKSUM_BYTES);
  return FORWARD(xWrite, file, page, PAGE_BYTES, offset);
}

static int forward_close(sqlite3_file *file) { return FORWARD(xClose, file); }
static int forward_truncate(sqlite3_file *file, sqlite3_int64 size) { return FORWARD(xTruncate, file, size); }
static int forward_sync(sqlite3_file *file, int flags) { return FORWARD(xSync, file, flags); }
static int forward_size(sqlite3_file *file, sqlite3_int64 *size) { return FORWARD(xFileSize, file, size); }
static int forward_lock(sqlite3_file *file, int level) { return FORWARD(xLock, file, level); }
static int forward_unlock(sqlite3_file *file, int level) { return FORWARD(xUnlock, file, level); }
static int forward_is_reserved(sqlite3_file *file, int *result) { return FORWARD(xCheckReservedLock, file, result); }
static int forward_control(sqlite3_file *file, int op, void *value) { return FORWARD(xFileControl, file, op, value); }
static int forward_sector_size(sqlite3_file *file) { return FORWARD(xSectorSize, file); }
static int forward_characteristics(sqlite3_file *file) { return FORWARD(xDeviceCharacteristics, file); }
static void forward_shm_barrier(sqlite3_file *file) { FORWARD(xShmBarrier, file); }
static int forward_shm_unmap(sqlite3_file *file, int deletes) { return FORWARD(xShmUnmap, file, deletes); }

static int forward_shm_map(sqlite3_file *file, int region, int size, int extends, void volatile **memory) {
  return FORWARD(xShmMap, file, region, size, extends, memory);
}

static int forward_shm_lock(sqlite3_file *file, int offset, int count, int flags) {
  return FORWARD(xShmLock, file, offset, count, flags);
}

/* Version 2 has no xFetch, which would map pages into memory unchecked. */
static const sqlite3_io_methods checked_methods = {
    .iVersion = 2,
    .xClose = forward_close,
    .xRead = checked_read,
    .xWrite = checked_write,
    .xTruncate = forward_truncate,
    .xSync = forward_sync,
    .xFileSize = forward_size,
    .xLock = forward_lock,
    .xUnlock = forward_unlock,
    .xCheckReservedLock = forward_is_reserved,
    .xFileControl = forward_control,
    .xSectorSize = forward_sector_size,
    .xDeviceCharacteristics = forward_characteristics,
    .xShmMap = forward_shm_map,
    .xShmLock = forward_shm_lock,
    .xShmBarrier = forward_shm_barrier,
    .xShmUnmap = forward_shm_unmap,
};

/* Stored indexes may be readable by others. A failure is no reason to refuse a file that this user does not own. */
static void hide_from_others(const char *path) {
  struct stat status;
  if (stat(path, &status) == 0 && status.st_mode & S_IRWXO) (void)chmod(path, status.st_mode & S_IRWXU);
}

static int checked_open(sqlite3_vfs *vfs, const char *path, sqlite3_file *file, int flags, int *result_flags) {
  (void)vfs;
  bool has_pages = path && flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_WAL);
  if (!has_pages) return underlying_vfs->xOpen(underlying_vfs, path, file, flags, result_flags);
  hide_from_others(path);
  /* Only the last component counts, so that the directory can be moved. */
  const char *slash = strrchr(path, '/');
  const char *name = slash ? slash + 1 : path;
  *(checked_file *)file = (checked_file){
      .name_checksum = cchecksum_crc32c(~0u, (const uint8_t *)name, strlen(name)),
      .is_wal = flags & SQLITE_OPEN_WAL,
  };
  int code = underlying_vfs->xOpen(underlying_vfs, path, underlying(file), flags, result_flags);
  /* SQLite closes a file that has methods, even if opening it failed. */
  if (underlying(file)->pMethods) file->pMethods = &checked_methods;
  return code;
}

int cindexvfs_register(void) {
  static sqlite3_vfs vfs;
  /* This VFS locks other processes out, and therefore keeps the WAL index on the heap. */
  underlying_vfs = sqlite3_vfs_find("unix-excl");
  if (!underlying_vfs) return SQLITE_NOTFOUND;
  vfs = *underlying_vfs;
  vfs.zName = "tandem-index";
  vfs.szOsFile += (int)sizeof(checked_file);
  vfs.xOpen = checked_open;
  return sqlite3_vfs_register(&vfs, true);
}

int cindexvfs_configure(sqlite3 *connection) {
  _Static_assert(PAGE_BYTES == 4096, "the statement below sets the page size");
  int reserved = CHECKSUM_BYTES;
  int code = sqlite3_db_config(connection, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
  if (code == SQLITE_OK) code = sqlite3_exec(connection, "PRAGMA page_size = 4096", NULL, NULL, NULL);
  if (code == SQLITE_OK) code = sqlite3_file_control(connection, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
  return code;
}
