//! The program `rookery-load`.

fn main() -> anyhow::Result<()> {
    load::run(std::env::args_os())
}
